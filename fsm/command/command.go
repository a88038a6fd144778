// Package command describes commands: their names and arguments, what they may do, and which arguments are keys.
//
// A command is declared once, as a literal beside its handler:
//
//	{
//		Name:       "getex",
//		Usage:      "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
//		Summary:    "Get the value of a key and optionally set its expiration",
//		Since:      "6.2.0",
//		Group:      "string",
//		Complexity: "O(1)",
//		Flags:      command.Write | command.Fast,
//		Keys:       command.OneKey(command.RW | command.Access | command.Update),
//		Handler:    handler(getexCommand),
//	}
//
// Everything else is derived from the declaration:
//
//	Usage          arity, the arguments in COMMAND DOCS, random invocations for tests
//	Keys           the keys of an invocation, first key, last key and step in COMMAND INFO
//	Flags, Group   ACL categories, routing to the log, to a read or to the session
//
// NewTable takes the declarations, rejects those that contradict themselves, and finds the command of a request.
//
// An invocation is one call of a command. In this package its arguments include the command's name as args[0] and, for a subcommand, the
// subcommand's name as args[1]. Indexes of keys count the same way.
package command

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command/usage"
)

// Spec declares a command, a container of subcommands, or a subcommand.
//
// A container (CONFIG, OBJECT …) has Sub, but neither Usage nor Keys. It has a Handler only if it can be called
// without a subcommand, as COMMAND can. Each subcommand is a complete Spec of its own; it inherits only the flag Own, CatModule, Module,
// the container's Level if that is higher, and Group and Spread.Scope if it does not set them.
//
// NewTable completes a Spec. After that it does not change, so goroutines may share it, and pointers to it may be
// compared.
type Spec struct {
	// Name is the name in lower case. For a subcommand it is the second word: "getname", not "client|getname".
	Name string

	// Usage is the usage line: the arguments after the name, in the notation of package usage.
	Usage string

	// Summary describes the command in one sentence.
	Summary string

	// Since is the version of Redis that introduced the command. It is empty for commands that Redis does not have: those
	// with the flag Own, and internal ones.
	Since string

	// Group is the group in COMMAND DOCS, such as "string", "sorted-set" or "generic".
	Group string

	// Module is the name of the Module that the command belongs to, or empty.
	Module string

	// Complexity is the cost in O notation, or empty if there is nothing to say.
	Complexity string

	// Flags say what the command may do and when it may run.
	Flags Flags

	// Level is the feature level that introduces the command (fsm/internal/call/level.go). While the cluster has a lower level, the
	// command is unknown to clients and scripts, because nodes of an earlier version could not execute it. Every new
	// command needs a level. That includes commands that only read, since transactions and scripts bring them into the log.
	// Commands of package server run on one node, so clients can use them at any level; but a script must get the same
	// answer on all nodes. The level is 0 for the commands of the first version. The level of a container also applies to
	// its subcommands.
	Level uint64

	// Earlier is set if a feature level has changed the number of arguments; see AcceptsAt.
	Earlier EarlierArity

	// Keys say which arguments are keys. They are built with OneKey, KeyRange, KeyNum and the other constructors.
	Keys []KeySpec

	// Channels say which arguments are channels of publish/subscribe, for the rules of ACLs.
	Channels ChannelSpec

	// Tips are hints for clients in COMMAND INFO, such as "nondeterministic_output" or
	// "request_policy:all_shards".
	Tips []string

	// Categories are the ACL categories that follow neither from the flags nor from the group. CatOnly among them
	// prevents the group from adding a category or, in a Module, the flags.
	Categories Categories

	// Differs describes, in a sentence or two, how the command differs from the one in Redis. docs/reference/commands.md
	// shows it.
	Differs string

	// Deprecated is the version of Redis that deprecated the command, and ReplacedBy is what to use instead. Both
	// are empty for a command that is not deprecated.
	Deprecated, ReplacedBy string

	// Sub contains the subcommands of a container in the order in which HELP lists them.
	Sub []*Spec

	// Check validates the arguments of a write before it goes into the log, so that, for example, no invalid payload
	// reaches the log. It may be nil. An invocation that fails the check is run as a read to produce its error, so the
	// handler has to find the same error before it changes anything. Like Handler, Check has a function type defined by
	// the declaring package.
	Check any

	// Handler runs the command. Its function type is defined by the declaring package, and only that package uses it.
	Handler any

	// Replicate sends the command to Redis replicas after the command has changed data. If Replicate is nil, the replicas get the new
	// values of the changed keys. Its function type is defined by the declaring package.
	Replicate any

	// InScript runs the command when a script calls it, if Handler does not belong to the package that runs
	// scripts. Its function type is defined by that package. It is nil if scripts cannot call the command.
	InScript any

	// Hooks contain functions that answer further questions about the command, so that shared code does not have
	// to compare names. Their type is defined by the declaring package. Hooks may be nil.
	Hooks any

	// Script says how the first argument names the script that the command runs. It is zero for commands that do not
	// run a script.
	Script ScriptName

	// Spread says which groups of a sharded cluster run the command. The Scope of a container also applies to its subcommands.
	Spread Spread

	done *derived // set by NewTable
}

// EarlierArity is the arity that a command has while the feature level is less than Below, in the convention of Spec.Arity.
type EarlierArity struct {
	Below uint64
	Arity int
}

// ScriptName is a way in which a command names a script.
type ScriptName uint8

// The ways in which commands name scripts.
const (
	BySource   ScriptName = iota + 1 // by its text: EVAL
	ByDigest                         // by the digest of a text in the cache: EVALSHA
	ByFunction                       // by the name of a function of a library: FCALL
)

// derived holds the data that is derived from a declaration. NewTable computes it once.
type derived struct {
	parent     *Spec            // the container of a subcommand, else nil
	subs       map[string]*Spec // the subcommands of a container, by name
	full       string           // FullName
	arity      int
	args       []*usage.Argument
	syntax     string // the usage line without annotations
	triple     triple
	flagWords  []string
	categories Categories
	implied    Categories
}

// derive returns the Spec's derived data. Before NewTable has completed the Spec, each call computes it
// again, omitting what depends on the table.
func (s *Spec) derive() *derived {
	if s.done != nil {
		return s.done
	}
	d, _ := s.compute(nil)
	return d
}

// compute computes the derived data of s, as a subcommand of parent or, if parent is nil, as a command. If the usage line is
// invalid, it returns the error along with the data that does not depend on that line.
func (s *Spec) compute(parent *Spec) (*derived, error) {
	d := &derived{parent: parent, full: s.Name}
	words := 1
	if parent != nil {
		d.full = parent.Name + "|" + s.Name
		words = 2
	}
	line, err := usage.Parse(s.Usage)
	if err == nil {
		d.args = line.Args
		d.syntax = line.Syntax
		assignKeySpecs(d.args, s.Keys)
	}
	d.arity = arity(words, d.args)
	if s.Container() && s.Handler == nil {
		d.arity = -2
	} else if s.Container() {
		d.arity = -1
	}
	d.triple = tripleOf(s.Keys)
	d.triple.movable = d.triple.movable || s.wraps()
	d.flagWords = s.Flags.words(d.triple.movable)
	d.categories = s.listedCategories()
	d.implied = s.impliedCategories()
	return d, err
}

// wraps reports whether the command or one of its subcommands contains another command.
func (s *Spec) wraps() bool { return s.Spread.Wraps > 0 || slices.ContainsFunc(s.Sub, (*Spec).wraps) }

// FullName returns the name in ACL rules, COMMAND INFO and error messages: "get" or "config|get".
func (s *Spec) FullName() string { return s.derive().full }

// Container reports whether the command has subcommands.
func (s *Spec) Container() bool { return len(s.Sub) > 0 }

// Parent returns the container of a subcommand, or nil for a command.
func (s *Spec) Parent() *Spec { return s.derive().parent }

// Arity returns the number of arguments, names included, in the convention of Redis: n > 0 means exactly n, and n
// < 0 means at least -n. For a container it is -2, or -1 if it has a Handler.
func (s *Spec) Arity() int { return s.derive().arity }

// Accepts reports whether n arguments, names included, match the arity.
func (s *Spec) Accepts(n int) bool { return matchesArity(s.Arity(), n) }

// AcceptsAt is like Accepts, but uses the arity at the given feature level. A node of an earlier version stops if an entry has an argument
// count that it does not accept.
func (s *Spec) AcceptsAt(level uint64, n int) bool {
	if level < s.Earlier.Below {
		return matchesArity(s.Earlier.Arity, n)
	}
	return s.Accepts(n)
}

func matchesArity(arity, n int) bool { return arity == n || (arity < 0 && n >= -arity) }

// Arguments returns the arguments in the usage line as COMMAND DOCS shows them. The result is shared; callers must
// not change it.
func (s *Spec) Arguments() []*usage.Argument { return s.derive().args }

// Random generates an invocation that matches the usage line, names included. See usage.Random.
func (s *Spec) Random(pick func(n int) int, value func(a *usage.Argument) []byte) [][]byte {
	var names [][]byte
	if parent := s.Parent(); parent != nil {
		names = append(names, []byte(parent.Name))
	}
	names = append(names, []byte(s.Name))
	return append(names, usage.Random(s.Arguments(), pick, value)...)
}

// Syntax returns the usage line for display: without annotations and with single spaces.
func (s *Spec) Syntax() string { return s.derive().syntax }

// FirstKey returns the index of the first key, or 0 if there is none. With LastKey and Step it is what COMMAND
// INFO tells clients that do not know key specifications. If the three numbers do not describe all keys,
// MovableKeys returns true.
func (s *Spec) FirstKey() int { return s.derive().triple.first }

// LastKey returns the index of the last key. A negative index counts from the end; -1 is the last argument.
func (s *Spec) LastKey() int { return s.derive().triple.last }

// Step returns the distance between two keys.
func (s *Spec) Step() int { return s.derive().triple.step }

// MovableKeys reports whether FirstKey, LastKey and Step do not describe all keys.
func (s *Spec) MovableKeys() bool { return s.derive().triple.movable }

// Is reports whether the command has all flags in f.
func (s *Spec) Is(f Flags) bool { return s.Flags&f == f }

// IsWrite reports whether the command changes data and therefore goes through the log. See also IsLogged.
func (s *Spec) IsWrite() bool { return s.Is(Write) }

// IsLogged reports whether the command goes through the log: it is a write, or it has to reach the other nodes for
// another reason (EVAL, PUBLISH).
func (s *Spec) IsLogged() bool { return s.IsWrite() || (s.Is(MayReplicate) && !s.IsRead()) }

// IsRead reports whether the command reads data without changing it. A command that neither reads nor writes
// (PING, CONFIG …) is handled by the session.
func (s *Spec) IsRead() bool { return s.Is(ReadOnly) }

// FlagWords returns the flags as COMMAND INFO shows them, including movablekeys. The result is shared; callers
// must not change it.
func (s *Spec) FlagWords() []string { return s.derive().flagWords }

// ownSince is the version reported to clients for redraft's own commands: the version of Redis whose commands redraft
// implements.
const ownSince = "7.0.0"

// DocSince is the "since" of COMMAND DOCS, where clients expect a version of Redis for every command.
func (s *Spec) DocSince() string {
	if s.Is(Own) {
		return ownSince
	}
	return s.Since
}

// DocFlagWords returns the doc_flags of COMMAND DOCS.
func (s *Spec) DocFlagWords() []string {
	var words []string
	if s.Deprecated != "" {
		words = append(words, "deprecated")
	}
	if s.Is(SysCmd) {
		words = append(words, "syscmd")
	}
	return words
}

// AllCategories returns the ACL categories of the command, as in Redis.
func (s *Spec) AllCategories() Categories { return s.derive().categories }

// ImpliedCategories returns the categories that follow from what the command does. They differ from AllCategories only for a command of a
// Module. For example, FT.CREATE writes, but Redis does not list it in @write.
func (s *Spec) ImpliedCategories() Categories { return s.derive().implied }
