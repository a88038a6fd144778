package server

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/stats"
	"github.com/redraftdb/redraft/server/tracking"
)

// handler runs a command on the session, during its turn. It writes exactly one reply to out (CLIENT REPLY may write none).
type handler func(s *session, args [][]byte, out reply.Sink)

// route says where a command runs.
type route byte

const (
	onSession       route = iota // by its handler, on the session
	asRead                       // by Machine.Read, on this node
	asWrite                      // by Machine.Apply, through the log
	asBlockingWrite              // like asWrite, but alone, and the reply may come much later
	asBlockingRead               // by Machine.Follow if the command may block, otherwise like asRead
	asScript                     // like asRead, or like asWrite if the script writes
)

// commandInfo is what the server knows about a command.
type commandInfo struct {
	spec  *command.Spec
	route route
	run   handler // nil for asRead and asWrite
	name  string  // the full name
	hooks hooks   // only of commands that this package declares
	stats stats.Command
	// clusterRefusal returns the error for arguments that cluster mode does not allow, or an empty string. It is nil for most commands.
	clusterRefusal func(s *Server, args [][]byte) string
	// spread runs a read or a write in a spread cluster if it has no key, or keys in several slots. It writes the reply, and does not send
	// it. If spread is nil, a command without keys runs in group 0, and one with several slots gets CROSSSLOT.
	spread handler
	// spreadRefusal returns an error text if a spread cluster does not allow the command in the database db, and otherwise "". queued is
	// set in a transaction. It is nil for most commands.
	spreadRefusal func(db int, args [][]byte, queued bool) string
	// readsAllKeys is set for reads such as DBSIZE. A pinned session adds the slots of its group to their replies; see allkeys.go.
	readsAllKeys bool
}

// hooks are functions that a command of this package has in addition to its handler (command.Spec.Hooks). Code that serves all
// commands calls them. Most commands have none.
type hooks struct {
	// selects returns the database that the command selects, if it does. Commands that are queued after it use that database.
	selects func(s *session, args [][]byte) (db int, ok bool)
	// secrets returns the indexes of the arguments that MONITOR and the slow log must not show.
	secrets func(s *Server, args [][]byte) []int
	// caches reports whether the command, in a transaction, makes the server remember the keys that later commands read,
	// for a client with the options t.
	caches func(t *tracking.Client, args [][]byte) bool
	// switchesTracking is set for the command that switches client-side caching on and off.
	switchesTracking bool
	// startsMessages is set for commands after which the client gets messages without asking. They wait until the node is ready.
	startsMessages bool
	// abortsExec, if not empty, makes EXEC refuse a transaction that contains the command, with this error. Redis has no such rule.
	abortsExec string
	// refusal returns the error for the client, if a gate has refused the command with text.
	refusal func(text string) string
}

// commands is the table of all commands that clients can send: those of the machine and those of the server.
type commands struct {
	table  *command.Table
	all    []*commandInfo // in the table's order, subcommands after their container
	bySpec map[*command.Spec]*commandInfo
	// unlisted has the commands that exist only in cluster mode, or is nil. They are not in table, because that must be the same on all
	// nodes. So scripts, ACL rules and COMMAND do not know them.
	unlisted *command.Table
}

func newCommands(data, own []*command.Spec) (*commands, error) {
	var specs []*command.Spec
	for _, s := range data {
		if !s.Is(command.Internal) {
			specs = append(specs, s)
		}
	}
	for _, s := range own {
		i := slices.IndexFunc(specs, func(other *command.Spec) bool { return other.Name == s.Name && s.Container() })
		if i < 0 {
			specs = append(specs, s)
			continue
		}
		specs[i].Sub = append(slices.Clone(s.Sub), specs[i].Sub...) // machine and server both declare subcommands of it
	}
	table, err := command.NewTable(specs...)
	if err != nil {
		return nil, err
	}
	c := &commands{table: table, bySpec: map[*command.Spec]*commandInfo{}}
	node := nodeHandlers()
	for _, s := range table.All() {
		c.add(s, node[s.FullName()])
		for _, sub := range s.Sub {
			c.add(sub, node[sub.FullName()])
		}
	}
	return c, nil
}

// fast reports whether the command is expected to be fast. logsSlow reports whether the slow log records it.
func (e *commandInfo) fast() bool     { return e.spec.Is(command.Fast) }
func (e *commandInfo) logsSlow() bool { return !e.spec.Is(command.SkipSlowlog) }

// reads reports whether the command looks at the data without going through the log.
func (e *commandInfo) reads() bool {
	return e.route == asRead || e.route == asBlockingRead || e.route == asScript && e.spec.IsRead()
}

// writes reports whether the command goes through the log, or may.
func (e *commandInfo) writes() bool {
	switch e.route {
	case asWrite, asBlockingWrite:
		return true
	case asScript:
		return !e.spec.IsRead()
	case onSession: // its handler may propose entries
		return e.spec.IsWrite()
	}
	return false
}

// add adds a command. node is the handler on this node for a command that the machine declares, or nil.
func (c *commands) add(s *command.Spec, node handler) {
	e := &commandInfo{spec: s, name: s.FullName()}
	e.hooks, _ = s.Hooks.(hooks)
	switch run, own := s.Handler.(handler); {
	case own:
		e.run = run
	case node != nil:
		e.run = node
	case s.Script != 0:
		e.route, e.run = asScript, scriptHandler(e)
	case s.IsWrite() && s.Is(command.Blocking):
		e.route, e.run = asBlockingWrite, blockingWrite(e)
	case s.IsHelp(): // of any container: it needs no data
		e.run = helpCommand
	case s.IsRead() && s.Is(command.Blocking):
		e.route, e.run = asBlockingRead, blockingRead
	case s.IsLogged():
		e.route = asWrite
	default:
		e.route = asRead
	}
	e.setSpreadRules()
	c.all = append(c.all, e)
	c.bySpec[s] = e
}

// redacted returns what MONITOR and the slow log may show of a command's arguments: passwords and other secrets are left out
// (hooks.secrets). Without secrets it returns args itself.
func (s *Server) redacted(e *commandInfo, args [][]byte) [][]byte {
	if e.hooks.secrets == nil {
		return args
	}
	secrets := e.hooks.secrets(s, args)
	if len(secrets) == 0 {
		return args
	}
	shown := slices.Clone(args)
	for _, i := range secrets {
		shown[i] = []byte("(redacted)")
	}
	return shown
}

// secretsFrom is the hook of a command whose arguments are secret from an index on.
func secretsFrom(first int) func(*Server, [][]byte) []int {
	return func(_ *Server, args [][]byte) (secrets []int) {
		for i := first; i < len(args); i++ {
			secrets = append(secrets, i)
		}
		return secrets
	}
}

// secretsBehind appends the indexes of the n arguments behind each occurrence of a word.
func secretsBehind(secrets []int, args [][]byte, word string, n int) []int {
	for i := 1; i < len(args); i++ {
		if command.IsWord(args[i], word) {
			for end := min(len(args)-1, i+n); i < end; {
				i++
				secrets = append(secrets, i)
			}
		}
	}
	return secrets
}
