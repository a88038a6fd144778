package admin

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

// CursorCommands declares FT.CURSOR. The state machine declares the other search commands.
func CursorCommands() []*command.Spec {
	const flags = command.ReadOnly | command.NoScript
	return []*command.Spec{{Name: "ft.cursor", Group: "search", Module: "search", Categories: command.CatModule,
		Since: "8.0.0", Level: fsm.LevelModules,
		Summary: "A container for commands about the cursors of FT.AGGREGATE", Complexity: "Depends on subcommand.", Sub: []*command.Spec{
			{Name: "read", Usage: "index:string cursor [COUNT count]", Since: "8.0.0", Summary: "Return the next rows of a cursor",
				Complexity: "O(N) for N rows", Flags: flags, Tips: []string{"request_policy:special"}, Handler: session.Handler(cursorRead),
				Differs: "Every page shows the data as it was when FT.AGGREGATE ran. The cursor exists only on the node that answered " +
					"that command."},
			{Name: "del", Usage: "index:string cursor", Since: "8.0.0", Summary: "Delete a cursor",
				Complexity: "O(1)", Flags: flags, Tips: []string{"request_policy:special"}, Handler: session.Handler(cursorDel)},
			command.HelpSub("8.0.0", session.Handler(session.Help)),
		}}}
}

func cursorRead(caller session.Caller, args [][]byte, out reply.Sink) {
	id, isID := fsm.ParseInt(args[3])
	count, valid := int64(0), len(args) == 4
	if len(args) == 6 && command.IsWord(args[4], "COUNT") {
		count, valid = fsm.ParseInt(args[5])
	}
	store, owner := caller.Client().Cursors()
	switch {
	case !isID:
		out.Error(errs.CursorID)
	case len(args) == 6 && !command.IsWord(args[4], "COUNT"):
		out.Error(errs.CursorArgument(args[4]))
	case len(args) == 6 && (!valid || count < 0):
		out.Error(errs.CursorCount(args[5]))
	case !valid:
		out.Error(errs.Syntax)
	default:
		store.Read(owner, id, int(count), caller.Out())
	}
}

func cursorDel(caller session.Caller, args [][]byte, out reply.Sink) {
	id, isID := fsm.ParseInt(args[3])
	store, owner := caller.Client().Cursors()
	switch {
	case !isID:
		out.Error(errs.CursorID)
	case !store.Delete(owner, id):
		out.Error(errs.NoCursor)
	default:
		out.Status("OK")
	}
}
