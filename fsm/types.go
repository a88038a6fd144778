package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/bloom"
	"github.com/redraftdb/redraft/fsm/internal/types/json"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
)

// dataTypes lists the types that Redis has as modules. The machine needs nothing more of a new type than a line here.
func dataTypes() []datatype.Type {
	return []datatype.Type{
		bloom.Type(),
		json.Type(),
		search.Type(),
	}
}

func typeCommands() (specs []*command.Spec) {
	for _, t := range dataTypes() {
		specs = append(specs, t.Specs()...)
	}
	return specs
}

// codecsByLevel has the result of ModuleCodecs for each feature level.
var codecsByLevel = func() (all [NewestLevel + 1]module.Codecs) {
	for level := range all {
		var codecs []module.Codec
		for _, t := range dataTypes() {
			if t.Codec.Load != nil && t.Level <= uint64(level) {
				codecs = append(codecs, t.Codec)
			}
		}
		all[level] = module.NewCodecs(codecs...)
	}
	return all
}()

// ModuleCodecs returns the types of modules whose values a cluster can store at a feature level. To read them from a file, set
// keyspace.ReadOptions.Modules, and pass the method Accepts to snapshot.Reader.AcceptModules.
func ModuleCodecs(level uint64) module.Codecs { return codecsByLevel[min(level, NewestLevel)] }

// Modules returns the modules that clients are told of at the feature level in force.
func (m *Machine) Modules() (modules []command.Module) {
	for _, t := range dataTypes() {
		if m.HasLevel(t.Level) {
			modules = append(modules, t.Module)
		}
	}
	return modules
}
