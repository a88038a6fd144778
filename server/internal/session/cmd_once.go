package session

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/router"
)

const (
	tokenAt       = 2 // position of the token among the arguments of RAFT ONCE
	maxTokenBytes = 256
)

// OnceCommand declares RAFT ONCE. A session runs the wrapped command like any other, and attaches a token to its call. So the handler runs
// only for a RAFT ONCE that is queued in a transaction, where it wraps no command.
func OnceCommand() *command.Spec {
	return &command.Spec{Name: "once", Usage: "token [command [arg [arg ...]]]", Spread: command.Spread{Wraps: tokenAt + 1},
		Summary:    "Apply a write, or the current transaction, at most once per token; a retry gets the first reply",
		Complexity: "That of the command", Flags: command.NoScript, Categories: command.CatWrite, Level: fsm.LevelOnce,
		Handler: handler(func(_ *session, _ [][]byte, out reply.Sink) { out.Status("OK") }), Hooks: Hooks{InCopy: router.Recall}}
}

// A token is what RAFT ONCE adds to the command that it wraps. The zero value means no token.
type token struct {
	by   *commands.Info // the RAFT ONCE command; nil if there is no token
	name []byte
}

// attachTo attaches the token, if there is one, to a call of session s.
func (t token) attachTo(s *session, call *router.Call) {
	if t.by != nil {
		call.UseToken(t.by, t.name, &s.client.Rights)
	}
}

// token returns the token of a transaction, which has one if its first command is RAFT ONCE.
func (t *transaction) token() token {
	if len(t.queue) == 0 || t.queue[0].Spec.Spread.Wraps == 0 {
		return token{}
	}
	return token{t.queue[0].Info, t.queue[0].args[tokenAt]}
}

// tokenRefusal returns the error for EXEC if the transaction has a token but contains no write, or "" otherwise.
func (t *transaction) tokenRefusal() string {
	if t.token().by != nil && !slices.ContainsFunc(t.queue, func(q queued) bool { return q.Writes() }) {
		return errs.OnceOnlyReads
	}
	return ""
}

// abortPartial answers EXEC with an error if the transaction has a token and contains a command that is no longer allowed. The other
// commands must not run without that command, because a token must stand for the same commands in every attempt.
func (s *session) abortPartial(t *transaction) (aborted bool) {
	if t.token().by == nil {
		return false
	}
	for _, q := range t.queue {
		if q.refused != "" {
			q.refused = errs.ExecRefused(q.refused)
			s.client.Unwatch()
			s.refuseQueued(&q)
			return true
		}
	}
	return false
}

// tokenGate checks a command that is queued in a transaction with a token. It refuses commands that may take several steps, commands other
// than SELECT that run outside the log, and commands whose replies differ between nodes.
func tokenGate(s *session, e *commands.Info, args [][]byte) string {
	if router.DeletesDocuments(e, s.multi.db, args) {
		return errs.OnceDocuments
	}
	runsOutsideLog := e.Route == commands.OnSession && s.host.rules[e.Index].hooks.selects == nil
	if runsOutsideLog || fsm.RepliesDiffer(e.Spec) {
		return errs.OnceQueued(e.Name)
	}
	return ""
}

// admitOnce is the variant of admit for RAFT ONCE. onceInfo and onceArgs describe RAFT ONCE as a whole. admitOnce returns the wrapped
// command. Inside a transaction it returns RAFT ONCE itself.
func (s *session) admitOnce(onceInfo *commands.Info, onceArgs [][]byte) (e *commands.Info, args [][]byte, t token, problem string) {
	problem = s.checkOnce(onceInfo, onceArgs)
	if problem != "" || s.multi.open {
		return onceInfo, onceArgs, token{}, problem
	}
	args = s.node.Renames().Translate(onceArgs[onceInfo.Spec.Spread.Wraps:])
	if args == nil {
		return nil, nil, token{}, commandinfo.UnknownCommand(onceArgs[onceInfo.Spec.Spread.Wraps:])
	}
	e, problem = s.finder.find(args)
	if problem != "" {
		// If the token is itself a command name, the client has probably left out the token, or put it in the wrong place.
		_, found := s.node.Commands.Specs.Lookup(onceArgs[tokenAt:])
		if found == command.Found && problem == commandinfo.UnknownCommand(args) {
			problem += errs.OnceOrderHint
		}
		return nil, nil, token{}, problem
	}
	problem = arityGate(s, e, args)
	if problem == "" {
		problem = router.TokenRefusal(e, s.db, args)
	}
	if problem != "" {
		return onceInfo, onceArgs, token{}, problem
	}
	s.batch.inOnce = true
	problem = s.passGates(e, args)
	s.batch.inOnce = false
	return e, args, token{onceInfo, onceArgs[tokenAt]}, problem
}

// checkOnce returns the error for RAFT ONCE itself, or "".
func (s *session) checkOnce(e *commands.Info, args [][]byte) string {
	for _, g := range [...]gate{{check: arityGate}, {check: authGate}, {check: startGate}, {check: aclGate}} {
		if problem := g.check(s, e, args); problem != "" {
			return problem
		}
	}
	hasCommand := len(args) > e.Spec.Spread.Wraps
	switch {
	case !s.node.Machine.Introduced(e.Spec):
		return errs.NotIntroduced(e.Spec, args)
	case len(args[tokenAt]) == 0 || len(args[tokenAt]) > maxTokenBytes:
		return errs.OnceLength
	case s.multi.open && (hasCommand || len(s.multi.queue) > 0):
		return errs.OnceInMulti
	case !s.multi.open && !hasCommand:
		return errs.OnceAlone
	}
	return ""
}
