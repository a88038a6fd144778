package admin

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

// ModuleCommands returns the commands for modules. The modules that they list are built in, and no others can be loaded.
func (ct *Catalog) ModuleCommands() []*command.Spec {
	const (
		flags       = command.Admin | command.NoScript
		change      = flags | command.NoAsyncLoading
		unsupported = "Always returns an error: modules cannot be loaded or unloaded."
	)
	return []*command.Spec{{Name: "module", Group: "server", Since: "4.0.0", Summary: "A container for commands about modules",
		Complexity: "Depends on subcommand.", Level: fsm.LevelFailover, Sub: []*command.Spec{
			{Name: "list", Summary: "List the modules of the server", Since: "4.0.0",
				Complexity: "O(N) where N is the number of loaded modules.",
				Flags:      flags, Tips: []string{"nondeterministic_output_order"}, Handler: session.Handler(ct.moduleList),
				Differs: "Lists the built-in features under the names of the corresponding Redis modules."},
			{Name: "load", Usage: "path [arg [arg ...]]", Summary: "Load a module", Since: "4.0.0", Complexity: "O(1)", Flags: change,
				Handler: session.Handler(moduleChange), Differs: unsupported},
			{Name: "loadex", Usage: "path [CONFIG name value [CONFIG name value ...]] [ARGS arg [arg ...]]",
				Summary: "Load a module with its own configuration",
				Since:   "7.0.0", Complexity: "O(1)", Flags: change, Handler: session.Handler(moduleChange), Differs: unsupported},
			{Name: "unload", Usage: "name", Summary: "Unload a module", Since: "4.0.0", Complexity: "O(1)", Flags: change,
				Handler: session.Handler(moduleChange), Differs: unsupported},
			command.HelpSub("5.0.0", session.Handler(session.Help)),
		}}}
}

func (ct *Catalog) moduleList(_ session.Caller, _ [][]byte, out reply.Sink) {
	modules := ct.Node.Machine.Modules()
	out.Array(len(modules))
	for _, m := range modules {
		out.Map(4)
		out.Text("name")
		out.Text(m.Name)
		out.Text("ver")
		out.Int(int64(m.Version))
		out.Text("path")
		out.Text("")
		out.Text("args")
		out.Array(0)
	}
}

func moduleChange(_ session.Caller, _ [][]byte, out reply.Sink) { out.Error(errs.Module) }
