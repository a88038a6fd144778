package session

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// admit looks up a command as the client sent it, and applies all checks to it. problem is the error for the client, or empty. e is nil if
// there is no such command. args contains the command's real name, even if rename-command has renamed it.
func (s *session) admit(sent [][]byte) (e *commands.Info, args [][]byte, t token, problem string) {
	starting := !s.node.Ready.Load()
	renames := s.node.Renames()
	args = renames.Translate(sent)
	if args == nil {
		return nil, nil, t, commandinfo.UnknownCommand(sent)
	}
	e, problem = s.finder.find(args)
	switch {
	case problem != "":
	case e.Spec.Spread.Wraps > 0:
		e, args, t, problem = s.admitOnce(e, args)
	default:
		problem = s.passGates(e, args)
	}
	if starting && problem == "" && s.node.Renames() != renames { // rename-command changed while a gate waited for Ready
		return s.admit(sent)
	}
	return e, args, t, problem
}

// A finder looks up the commands of one client.
type finder struct {
	node       *core.Node
	listedOnly bool // ignore commands.Table.Unlisted, because the client is not in cluster mode

	// An earlier lookup: the name as the client has written it, and the result.
	lastName []byte
	lastInfo *commands.Info
}

// find looks a command up. A data command is unknown until the cluster reaches the feature level that introduces it. Other commands are
// checked against the feature level only when a script calls them.
func (f *finder) find(args [][]byte) (*commands.Info, string) {
	e, problem := f.lookup(f.node.Commands, args)
	if problem == "" && e.Route != commands.OnSession && !f.node.Machine.Introduced(e.Spec) {
		if !f.node.Ready.Load() { // the machine may not have the current feature level yet
			return nil, f.node.Start.Explain(errs.Loading)
		}
		return nil, errs.NotIntroduced(e.Spec, args)
	}
	return e, problem
}

// lookup looks a command up in the table. Clients often repeat the same command, so the finder caches the result of the last lookup.
func (f *finder) lookup(c *commands.Table, args [][]byte) (*commands.Info, string) {
	if f.lastInfo != nil && string(args[0]) == string(f.lastName) {
		return f.lastInfo, ""
	}
	spec, found := c.Specs.Lookup(args)
	if found != command.Found && c.Unlisted != nil && !f.listedOnly {
		if other, otherFound := c.Unlisted.Lookup(args); otherFound == command.Found {
			spec, found = other, otherFound
		}
	}
	switch found {
	case command.Found:
	case command.UnknownSub:
		return nil, commandinfo.UnknownSubcommand(spec.Name, args[1])
	case command.MissingSub:
		return nil, errs.Arity(spec.Name)
	default:
		return nil, commandinfo.UnknownCommand(args)
	}
	e := c.Of(spec)
	if !spec.Container() && spec.Parent() == nil { // otherwise the result depends on more than the name
		f.lastName = append(f.lastName[:0], args[0]...)
		f.lastInfo = e
	}
	return e, ""
}
