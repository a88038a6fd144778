package scripting

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// listOptions are the options of FUNCTION LIST.
type listOptions struct {
	pattern  []byte
	named    bool // LIBRARYNAME was given
	withCode bool
}

// read parses the options. If they are invalid, problem is the error to answer with.
func (o *listOptions) read(args [][]byte) (problem string) {
	for i := 0; i < len(args); i++ {
		switch {
		case !o.withCode && command.IsWord(args[i], "WITHCODE"):
			o.withCode = true
		case !o.named && command.IsWord(args[i], "LIBRARYNAME"):
			i++
			if i == len(args) {
				return errNoLibraryName
			}
			o.named, o.pattern = true, args[i]
		default:
			return bigcopy.Concat("ERR Unknown argument ", call.Quoted(args[i]))
		}
	}
	return ""
}

func functionListCommand(ctx *machine.Context) {
	var o listOptions
	if problem := o.read(ctx.Args[2:]); problem != "" {
		ctx.Out.Error(problem)
		return
	}
	libraries := storeOf(ctx.State).libraries
	var listed []*lua.Library
	for _, l := range libraries.All() {
		if !o.named || matchesFold(ctx, o.pattern, []byte(l.Name)) {
			listed = append(listed, l)
		}
	}
	ctx.Spend(2*copyWork(libraries) + int64(libraries.Bytes()/call.BytesPerUnit))
	ctx.Out.Array(len(listed))
	for _, l := range listed {
		describeLibrary(ctx.Out, l, o.withCode)
	}
}

// matchesFold reports whether a name matches a pattern, ignoring case. It counts the work.
func matchesFold(ctx *machine.Context, pattern, name []byte) bool {
	if !ctx.CountsAllWork() {
		return glob.MatchFold(pattern, name)
	}
	return ctx.SpendMatching(func(limit int) (bool, int) { return glob.MatchFoldWithin(pattern, name, limit) })
}

func describeLibrary(out reply.Sink, l *lua.Library, withCode bool) {
	fields := 3
	if withCode {
		fields++
	}
	out.Map(fields)
	out.Text("library_name")
	out.Text(l.Name)
	out.Text("engine")
	out.Text("LUA")
	out.Text("functions")
	out.Array(len(l.Functions))
	for _, f := range l.Functions {
		out.Map(3)
		out.Text("name")
		out.Text(f.Name)
		out.Text("description")
		if f.Described {
			out.Text(f.Description)
		} else {
			out.Null()
		}
		out.Text("flags")
		names := f.Flags.Names()
		out.Set(len(names))
		for _, name := range names {
			out.Status(name)
		}
	}
	if withCode {
		out.Text("library_code")
		out.Text(l.Source)
	}
}
