package machine

import (
	"iter"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// A Catalog holds the tables that are derived from a list of components. It never changes, and takes far longer to build than a machine, so
// machines share it.
type Catalog struct {
	components []Component
	commands   *command.Table
	schema     state.Schema
	codecs     [call.NewestLevel + 1]module.Codecs // by feature level
}

// NewCatalog combines components. parameters lists the core's and the components' parameters, in the order in which snapshots store
// them. It returns an error if a command's declaration is invalid.
func NewCatalog(components []Component, parameters []*parameter.Spec) (*Catalog, error) {
	commands, err := command.NewTable(Commands(components)...)
	if err != nil {
		return nil, err
	}
	c := &Catalog{components: components, commands: commands}
	c.schema = state.Schema{Parameters: settings.NewTable(parameters), Codecs: c.Codecs}
	for i := range components {
		c.schema.Sections = append(c.schema.Sections, components[i].Section)
	}
	for level := range c.codecs {
		var codecs []module.Codec
		for t := range c.typesAt(uint64(level)) {
			if t.Codec.Load != nil {
				codecs = append(codecs, t.Codec)
			}
		}
		c.codecs[level] = module.NewCodecs(codecs...)
	}
	return c, nil
}

// Commands returns newly allocated specs for the components' commands, followed by the core's commands.
func Commands(components []Component) []*command.Spec {
	var all []*command.Spec
	for i := range components {
		c := &components[i]
		var specs []*command.Spec
		if c.Type != nil {
			specs = c.Type.Specs()
		}
		if c.Commands != nil {
			specs = append(specs, c.Commands()...)
		}
		if c.Attach != nil {
			wrapHandlers(specs, recheckingIdle)
		}
		all = append(all, specs...)
	}
	core := slices.Concat(parameterCommands(), levelCommands(), sharedCommands(), digestCommands(), refusalCommands(), timeCommands())
	wrapHandlers(core, recheckingIdle)
	all = append(all, core...)
	wrapHandlers(all, keptInGroup0)
	return all
}

// wrapHandlers replaces the handler of each command and subcommand with the result of wrap.
func wrapHandlers(specs []*command.Spec, wrap func(spec *command.Spec, do call.Handler) call.Handler) {
	for _, spec := range specs {
		wrapHandlers(spec.Sub, wrap)
		if do, ok := spec.Handler.(call.Handler); ok {
			spec.Handler = wrap(spec, do)
		}
	}
}

// recheckingIdle wraps a handler so that the machine rechecks which components are idle after each write; see WriteHooks.Idle.
func recheckingIdle(spec *command.Spec, do call.Handler) call.Handler {
	if spec.Script != 0 || ItemHooksOf(spec).Script { // it only runs other commands
		return do
	}
	return func(ctx *call.Context) {
		do(ctx)
		if ctx.Writing {
			ContextOf(ctx).Machine.writeHooks.update()
		}
	}
}

// keptInGroup0 makes data groups refuse a command that has the flag AllGroups. The commands on search indexes check that themselves.
func keptInGroup0(spec *command.Spec, do call.Handler) call.Handler {
	_, onIndex := spec.Hooks.(*call.IndexHooks)
	if !spec.Is(command.AllGroups) || onIndex {
		return do
	}
	return InGroup0(do)
}

// InGroup0 wraps a handler so that it runs only in group 0. In a data group, the wrapper answers with an error.
func InGroup0(do call.Handler) call.Handler {
	return func(ctx *call.Context) {
		if ContextOf(ctx).Machine.group != 0 {
			ctx.OverLimit(errOnlyGroup0)
			return
		}
		do(ctx)
	}
}

// typesAt yields the data types that a feature level has.
func (c *Catalog) typesAt(level uint64) iter.Seq[*datatype.Type] {
	return func(yield func(*datatype.Type) bool) {
		for i := range c.components {
			t := c.components[i].Type
			if t != nil && t.Level <= level && !yield(t) {
				return
			}
		}
	}
}

// Codecs returns the codecs of the module types that a cluster can store at a feature level.
func (c *Catalog) Codecs(level uint64) module.Codecs { return c.codecs[min(level, call.NewestLevel)] }

// Modules returns the modules that clients are told about at a feature level. A module with several types is listed once, with the
// category of the first.
func (c *Catalog) Modules(level uint64) (modules []command.Module) {
	for t := range c.typesAt(level) {
		if !slices.ContainsFunc(modules, func(m command.Module) bool { return m.Name == t.Module.Name }) {
			modules = append(modules, t.Module)
		}
	}
	return modules
}
