package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// NewestLevel is the highest feature level that this version can apply. New clusters begin with it.
const NewestLevel = call.NewestLevel

// The levels that package server needs. fsm/internal/call/level.go says what each level changes.
const (
	LevelFailover   = call.LevelFailover
	LevelMigration  = call.LevelMigration
	LevelGroups     = call.LevelGroups
	LevelSafeguards = call.LevelSafeguards
	LevelPipelines  = call.LevelPipelines
	LevelSizes      = call.LevelSizes
	LevelRedis8     = call.LevelRedis8
	LevelModules    = call.LevelModules
	LevelOnce       = call.LevelOnce
	LevelProduction = call.LevelProduction
	LevelDefaults   = call.LevelDefaults
)

// SetLevel returns the item that raises the feature level. Every member must support the new level.
func SetLevel(level uint64) []byte { return machine.SetLevel(level) }

// HasLevel reports whether the current feature level is at least level.
func (m *Machine) HasLevel(level uint64) bool { return m.core().HasLevel(level) }

// Introduced reports whether a command exists at the current feature level (command.Spec.Level).
func (m *Machine) Introduced(spec *command.Spec) bool { return spec.Level <= m.core().Level() }

// Accepts reports whether a command takes n arguments, including its name, at the current feature level.
func (m *Machine) Accepts(spec *command.Spec, n int) bool { return spec.AcceptsAt(m.core().Level(), n) }

// FeatureLevels returns the current feature level, and the newest one that this machine supports.
func (m *Machine) FeatureLevels() (current, newest uint64) { return m.core().Level(), NewestLevel }
