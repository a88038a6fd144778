package session

import (
	"slices"
	"sync"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/tracking"
)

// A Handler runs a command during the turn of its client. It writes exactly one reply to out, unless the command is meant to get none, as
// after Caller.HangUp. Other packages use it for command.Spec.Handler.
type Handler func(caller Caller, args [][]byte, out reply.Sink)

// run adapts h to the handler type.
func (h Handler) run(s *session, args [][]byte, out reply.Sink) { h(Caller{s}, args, out) }

// A handler is like a Handler, but for a connection command, which needs the whole session. CLIENT REPLY may write no reply.
type handler func(s *session, args [][]byte, out reply.Sink)

// Rules says how sessions run each command, by commands.Info.Index. It does not change once the server is serving clients.
type Rules []commandRules

// commandRules say how a session runs a command.
type commandRules struct {
	run   handler // nil for commands on data
	hooks Hooks   // set only for commands that the server declares
	// clusterRefusal returns the error for arguments that cluster mode does not allow, or an empty string. It is nil for most commands.
	clusterRefusal func(m *fsm.Machine, args [][]byte) string
}

// Hooks are functions that a server command has in addition to its handler (command.Spec.Hooks). The generic code that serves all commands
// calls them. Most commands have none.
type Hooks struct {
	// joins tries to handle the command without running the pending request first, and reports whether it did. If it returns false, the
	// pending request and then the handler run as usual.
	joins func(s *session, e *commands.Info, args [][]byte) bool
	// InCopy is the part of the command that runs in a copy of a group, on this node or on a member of that group; see
	// router.Client.RunTask.
	InCopy router.Task
	// selects returns the database that the command selects; ok is false if its arguments are invalid. Commands that are queued after it
	// use that database.
	selects func(s *session, args [][]byte) (db int, ok bool)
	// Secrets returns the indexes of the arguments that MONITOR and the slow log must not show.
	Secrets func(args [][]byte) []int
	// caches is set for CLIENT CACHING. It reports whether the command is valid for a client with the tracking options t, and so applies to
	// the commands that follow it in a transaction.
	caches func(t *tracking.Client, args [][]byte) bool
	// switchesTracking is set for the command that switches client-side caching on and off.
	switchesTracking bool
	// StartsMessages is set for commands after which the client gets messages without asking. Such commands wait until the node is ready.
	StartsMessages bool
	// subscribes is set for the commands that subscribe to their arguments, also in a transaction. It is the kind of the subscriptions.
	subscribes *pubsub.Kind
	// unsubscribes is the same for the commands that end subscriptions.
	unsubscribes *pubsub.Kind
	// logsIn returns the user and the password with which the command logs in; ok is false if it does not.
	logsIn func(args [][]byte) (user, password []byte, ok bool)
	// ChangesUsers predicts the users after the command, for the later commands of a transaction. It must not change anything.
	ChangesUsers func(users *acl.Users, args [][]byte) *acl.Users
	// Affects is set for a command that must precede some commands on data, for example because it changes a parameter that they use. It
	// returns a function that recognizes those, or nil if there are none. A transaction in which such a command comes later is refused.
	Affects func(caller Caller, args [][]byte) func(later *command.Spec) bool
	// Observes is set for a command whose reply may describe the keys, and is called if a write follows it in a transaction. It looks at the
	// keys now, and returns the handler that writes the reply later. It returns nil if the reply does not depend on the keys.
	Observes func(caller Caller, args [][]byte) Handler
	// protocol returns the version of RESP that the command selects if it succeeds, and otherwise current.
	protocol func(args [][]byte, current int) int
	// AbortsExec, if not empty, makes EXEC refuse a transaction that contains the command, with this error. Redis has no such rule.
	AbortsExec string
	// Refusal is called when a gate refuses the command. It gets the gate's error text, and returns the text that the client gets instead.
	Refusal func(problem string) string
}

// NewTable returns the table of all commands, and their rules. serverCommands holds the commands that the server declares. byName holds the
// handlers of commands that package fsm declares, but that each node answers itself.
func NewTable(serverCommands []*command.Spec, byName map[string]Handler) (*commands.Table, Rules, error) {
	handlerOf := func(s *command.Spec) handler {
		switch h := s.Handler.(type) {
		case handler:
			return h
		case Handler:
			return h.run
		}
		if h := byName[s.FullName()]; h != nil {
			return h.run
		}
		return nil
	}
	data, err := dataCommands()
	if err != nil {
		return nil, nil, err
	}
	table, err := commands.NewTable(data, serverCommands, func(s *command.Spec) bool { return handlerOf(s) != nil })
	if err != nil {
		return nil, nil, err
	}
	rules := make(Rules, len(table.All))
	for _, e := range table.All {
		rules[e.Index] = newRules(e, handlerOf(e.Spec))
	}
	return table, rules, nil
}

// dataCommands returns fsm.Commands for a new table. Parsing their usage lines accounts for most of a server's startup work, so all tables
// share the commands without subcommands. Each table needs its own copies of the container commands, because it may add subcommands to
// them.
func dataCommands() ([]*command.Spec, error) {
	shared, err := sharedCommands()
	if err != nil {
		return nil, err
	}
	specs := fsm.Commands()
	for i, s := range shared {
		if !s.Container() {
			specs[i] = s
		}
	}
	return specs, nil
}

// sharedCommands returns fsm.Commands after command.NewTable has completed them. From then on they never change.
var sharedCommands = sync.OnceValues(func() ([]*command.Spec, error) {
	specs := fsm.Commands()
	_, err := command.NewTable(specs...)
	return specs, err
})

// EnableClusterMode adds the argument checks of cluster mode to the rules, and adds unlisted, the commands that exist only in cluster mode,
// to table.
func (r *Rules) EnableClusterMode(table *commands.Table, unlisted []*command.Spec) error {
	for _, e := range table.All {
		(*r)[e.Index].clusterRefusal = clusterRefusalOf(e.Spec)
	}
	if err := table.AddUnlisted(unlisted); err != nil {
		return err
	}
	for _, spec := range table.Unlisted.All() {
		*r = append(*r, commandRules{run: spec.Handler.(Handler).run})
	}
	return nil
}

// newRules returns the rules of a command. run is the handler that the server declares for it, or nil.
func newRules(e *commands.Info, run handler) commandRules {
	r := commandRules{run: run}
	r.hooks, _ = e.Spec.Hooks.(Hooks)
	if run == nil && e.Spec.IsHelp() {
		r.run = Handler(Help).run
	}
	return r
}

// HasHandler reports whether a command has a handler.
func (r Rules) HasHandler(e *commands.Info) bool { return r[e.Index].run != nil }

// redacted returns a command's arguments as MONITOR and the slow log may show them: passwords and other secrets are left out
// (Hooks.Secrets). Without secrets it returns args itself.
func (r Rules) redacted(e *commands.Info, args [][]byte) [][]byte {
	if r[e.Index].hooks.Secrets == nil {
		return args
	}
	secrets := r[e.Index].hooks.Secrets(args)
	if len(secrets) == 0 {
		return args
	}
	shown := slices.Clone(args)
	for _, i := range secrets {
		shown[i] = []byte("(redacted)")
	}
	return shown
}

// SecretsFrom returns the hook for a command whose arguments are secret from firstIndex onward.
func SecretsFrom(firstIndex int) func([][]byte) []int {
	return func(args [][]byte) (secrets []int) {
		for i := firstIndex; i < len(args); i++ {
			secrets = append(secrets, i)
		}
		return secrets
	}
}

// AppendSecretsAfter appends the indexes of the n arguments after each occurrence of a word.
func AppendSecretsAfter(secrets []int, args [][]byte, word string, n int) []int {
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

// Tasks returns the router.Task of each command that has one.
func (r Rules) Tasks(table *commands.Table) map[*commands.Info]router.Task {
	tasks := map[*commands.Info]router.Task{}
	for _, e := range table.All {
		if h := r[e.Index].hooks; h.InCopy != nil {
			tasks[e] = h.InCopy
		}
	}
	return tasks
}

// Help is the HELP subcommand of every container command.
func Help(c Caller, args [][]byte, out reply.Sink) {
	spec, _ := c.s.node.Commands.Specs.Lookup(args)
	lines := command.Help(spec.Parent())
	out.Array(len(lines))
	for _, l := range lines {
		out.Status(l)
	}
}
