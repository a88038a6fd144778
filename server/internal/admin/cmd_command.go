package admin

import (
	"errors"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

// Catalog implements COMMAND, which describes the command table.
type Catalog struct {
	Node *core.Node
}

// Commands declares COMMAND.
func (ct *Catalog) Commands() []*command.Spec {
	const flags = command.Loading | command.Stale
	const perCommand = "O(N) where N is the number of commands to look up"
	withArgument := command.EarlierArity{Below: fsm.LevelRedis8, Arity: -4}
	unordered := []string{"nondeterministic_output_order"}
	return []*command.Spec{{Name: "command", Summary: "Describe all commands", Since: "2.8.13", Group: "server",
		Complexity: "O(N) where N is the total number of Redis commands", Flags: flags, Categories: command.CatConnection,
		Tips: unordered, Handler: session.Handler(ct.commandCommand), Sub: []*command.Spec{
			{Name: "count", Summary: "Get the total number of commands", Since: "2.8.13", Complexity: "O(1)", Flags: flags,
				Categories: command.CatConnection, Handler: session.Handler(ct.commandCount)},
			{Name: "docs", Usage: "[command-name [command-name ...]]", Summary: "Get the documentation of commands", Since: "7.0.0",
				Complexity: perCommand, Flags: flags, Categories: command.CatConnection, Tips: unordered,
				Handler: session.Handler(ct.commandDocs)},
			{Name: "getkeys", Usage: "command [arg [arg ...]]", Summary: "Return the keys of a full command", Since: "2.8.13",
				Complexity: "O(N) where N is the number of arguments to the command", Flags: flags,
				Categories: command.CatConnection, Handler: session.Handler(ct.commandGetkeys), Earlier: withArgument},
			{Name: "getkeysandflags", Usage: "command [arg [arg ...]]",
				Summary: "Return the keys of a full command, with what the command does to each",
				Since:   "7.0.0", Complexity: "O(N) where N is the number of arguments to the command", Flags: flags,
				Categories: command.CatConnection, Handler: session.Handler(ct.commandGetkeys), Earlier: withArgument},
			{Name: "info", Usage: "[command-name [command-name ...]]", Summary: "Describe some commands, or all", Since: "2.8.13",
				Complexity: perCommand, Flags: flags, Categories: command.CatConnection, Tips: unordered,
				Handler: session.Handler(ct.writeCommandInfo)},
			{Name: "list", Usage: "[FILTERBY filterby=<MODULE module-name | ACLCAT category | PATTERN pattern>]",
				Summary: "List the names of commands", Since: "7.0.0", Complexity: "O(N) where N is the total number of Redis commands",
				Flags: flags, Categories: command.CatConnection, Tips: unordered, Handler: session.Handler(ct.commandList)},
			commandHelp(),
		}}}
}

func commandHelp() *command.Spec {
	spec := command.HelpSub("5.0.0", session.Handler(session.Help))
	spec.Categories = command.CatConnection
	return spec
}

// enabled returns the commands that rename-command has not disabled. Renamed commands are described under their real names, as in Redis.
func (ct *Catalog) enabled() []*command.Spec {
	return slices.DeleteFunc(slices.Clone(ct.Node.Commands.Specs.Public()), ct.Node.Renames().Disables)
}

// commandCommand is COMMAND without a subcommand.
func (ct *Catalog) commandCommand(_ session.Caller, _ [][]byte, out reply.Sink) {
	all := ct.enabled()
	out.Array(len(all))
	for _, spec := range all {
		ct.style().WriteSpec(out, spec)
	}
}

func (ct *Catalog) commandCount(_ session.Caller, _ [][]byte, out reply.Sink) {
	out.Int(int64(len(ct.enabled())))
}

func (ct *Catalog) writeCommandInfo(caller session.Caller, args [][]byte, out reply.Sink) {
	if len(args) == 2 {
		ct.commandCommand(caller, args, out)
		return
	}
	out.Array(len(args) - 2)
	for _, name := range args[2:] {
		if spec := ct.Node.Renames().Named(ct.Node.Commands.Specs, string(name)); spec != nil {
			ct.style().WriteSpec(out, spec)
		} else {
			out.Null()
		}
	}
}

func (ct *Catalog) commandDocs(_ session.Caller, args [][]byte, out reply.Sink) {
	specs := ct.enabled()
	if len(args) > 2 {
		specs = nil
		for _, name := range args[2:] {
			if spec := ct.Node.Renames().Named(ct.Node.Commands.Specs, string(name)); spec != nil {
				specs = append(specs, spec)
			}
		}
	}
	out.Map(len(specs))
	for _, spec := range specs {
		out.Text(spec.FullName())
		ct.style().WriteDocs(out, spec)
	}
}

// wrapped returns the command that is passed as arguments to another command, as in RAFT ONCE. It returns nil if there is none.
func wrapped(spec *command.Spec, args [][]byte) [][]byte {
	if at := spec.Spread.Wraps; at > 0 && at < len(args) {
		return args[at:]
	}
	return nil
}

func (ct *Catalog) commandGetkeys(caller session.Caller, args [][]byte, out reply.Sink) {
	if len(args) == 3 && !ct.Node.Machine.Dialect().Server.BareGetKeys {
		out.Error(errs.Arity(caller.Command().Name))
		return
	}
	withFlags := strings.EqualFold(string(args[1]), "getkeysandflags")
	request := ct.Node.Renames().Translate(args[2:])
	spec, found := ct.Node.Commands.Specs.Lookup(request)
	if found == command.Found && wrapped(spec, request) != nil {
		request = ct.Node.Renames().Translate(wrapped(spec, request))
		spec, found = ct.Node.Commands.Specs.Lookup(request)
	}
	if found != command.Found {
		out.Error("ERR Invalid command specified")
		return
	}
	refs, err := spec.AppendKeyRefs(nil, request)
	if err != nil {
		out.Error("ERR " + err.Error())
		return
	}
	out.Array(len(refs))
	for _, ref := range refs {
		if withFlags {
			out.Array(2)
		}
		out.Bulk(request[ref.Index])
		if withFlags {
			commandinfo.WriteWords(out, ref.Flags.Words())
		}
	}
}

// specFilter selects the commands that COMMAND LIST returns.
type specFilter func(spec *command.Spec) bool

var errFilter = errors.New("no such filter")

func parseFilter(args [][]byte, modules []command.Module) (specFilter, error) {
	if len(args) == 0 {
		return func(*command.Spec) bool { return true }, nil
	}
	if len(args) != 3 || !strings.EqualFold(string(args[0]), "filterby") {
		return nil, errFilter
	}
	switch strings.ToLower(string(args[1])) {
	case "module":
		module := string(args[2])
		listed := slices.ContainsFunc(modules, func(m command.Module) bool { return m.Name == module })
		return func(spec *command.Spec) bool { return listed && spec.Module == module }, nil
	case "aclcat":
		category := string(args[2])
		return func(spec *command.Spec) bool { return spec.InCategory(category) }, nil
	case "pattern":
		return func(spec *command.Spec) bool { return glob.MatchFold(args[2], []byte(spec.FullName())) }, nil
	}
	return nil, errFilter
}

func (ct *Catalog) commandList(_ session.Caller, args [][]byte, out reply.Sink) {
	keep, err := parseFilter(args[2:], ct.Node.Machine.Modules())
	if err != nil {
		out.Error(errs.Syntax)
		return
	}
	var names []string
	for _, e := range ct.Node.Commands.All {
		if keep(e.Spec) && !ct.Node.Renames().Disables(e.Spec) {
			names = append(names, e.Name)
		}
	}
	out.Array(len(names))
	for _, name := range names {
		out.Text(name)
	}
}
