package server

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/tracking"
)

// handler runs a command on the session, during its turn. It writes exactly one reply to out (CLIENT REPLY may write none).
type handler func(s *session, args [][]byte, out reply.Sink)

// commandRules say how a session runs a command.
type commandRules struct {
	run   handler // nil for commands on data
	hooks hooks   // only of commands that this package declares
	// clusterRefusal returns the error for arguments that cluster mode does not allow, or an empty string. It is nil for most commands.
	clusterRefusal func(s *Server, args [][]byte) string
}

// hooks are functions that a command of this package has in addition to its handler (command.Spec.Hooks). Code that serves all
// commands calls them. Most commands have none.
type hooks struct {
	// joins runs the command without running the pending request first. If it returns false, the handler runs as usual.
	joins func(s *session, e *commands.Info, args [][]byte) bool
	// inCopy returns the part of the command that runs in a copy of a group, on this node or at a member; see router.Client.RunTask.
	inCopy func(*Server) router.Task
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

// newCommandTable returns the table of all commands, and the rules for each commands.Info.Index.
func newCommandTable() (*commands.Table, []commandRules, error) {
	node := nodeHandlers()
	handlerOf := func(s *command.Spec) handler {
		if run, own := s.Handler.(handler); own {
			return run
		}
		return node[s.FullName()]
	}
	table, err := commands.NewTable(fsm.Commands(), sessionCommands(), func(s *command.Spec) bool { return handlerOf(s) != nil })
	if err != nil {
		return nil, nil, err
	}
	rules := make([]commandRules, len(table.All))
	for _, e := range table.All {
		rules[e.Index] = newRules(e, handlerOf(e.Spec))
	}
	return table, rules, nil
}

// newRules returns the rules of a command. run is the handler that this package declares for it, or nil.
func newRules(e *commands.Info, run handler) commandRules {
	r := commandRules{run: run}
	r.hooks, _ = e.Spec.Hooks.(hooks)
	if run == nil && e.Spec.IsHelp() {
		r.run = helpCommand
	}
	return r
}

// redacted returns what MONITOR and the slow log may show of a command's arguments: passwords and other secrets are left out
// (hooks.secrets). Without secrets it returns args itself.
func (s *Server) redacted(e *commands.Info, args [][]byte) [][]byte {
	if s.rules[e.Index].hooks.secrets == nil {
		return args
	}
	secrets := s.rules[e.Index].hooks.secrets(s, args)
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

// tasks returns the router.Task of each command that has one.
func (s *Server) tasks() map[*commands.Info]router.Task {
	tasks := map[*commands.Info]router.Task{}
	for _, e := range s.node.Commands.All {
		if h := s.rules[e.Index].hooks; h.inCopy != nil {
			tasks[e] = h.inCopy(s)
		}
	}
	return tasks
}

// always is hooks.inCopy for a Task that needs nothing of the server.
func always(task router.Task) func(*Server) router.Task {
	return func(*Server) router.Task { return task }
}
