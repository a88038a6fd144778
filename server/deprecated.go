package server

import (
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/stats"
)

// Config is an earlier name of a type.
//
// Deprecated: Use [config.Config].
type Config = config.Config

// Parameter is an earlier name of a type. To check a value, call its Normalize method: Check is a field, and may be nil.
//
// Deprecated: Use [parameter.Spec].
type Parameter = parameter.Spec

// Kind is an earlier name of a type.
//
// Deprecated: Use [parameter.Kind].
type Kind = parameter.Kind

// String is an earlier name of a constant.
//
// Deprecated: Use [parameter.String].
const String = parameter.String

// Bool is an earlier name of a constant.
//
// Deprecated: Use [parameter.Bool].
const Bool = parameter.Bool

// Int is an earlier name of a constant.
//
// Deprecated: Use [parameter.Int].
const Int = parameter.Int

// Memory is an earlier name of a constant.
//
// Deprecated: Use [parameter.Memory].
const Memory = parameter.Memory

// Enum is an earlier name of a constant.
//
// Deprecated: Use [parameter.Enum].
const Enum = parameter.Enum

// Octal is an earlier name of a constant.
//
// Deprecated: Use [parameter.Octal].
const Octal = parameter.Octal

// EventLogSync is an earlier name of a constant.
//
// Deprecated: Use [stats.EventLogSync].
const EventLogSync = stats.EventLogSync

// ErrUnknownParameter is an earlier name of an error.
//
// Deprecated: Use [config.ErrUnknownParameter].
var ErrUnknownParameter = config.ErrUnknownParameter

// NewConfig returns a configuration in which every parameter has its default.
//
// Deprecated: Use [config.New].
func NewConfig() *config.Config { return config.New() }

// Parameters returns all parameters.
//
// Deprecated: Use [config.Parameters].
func Parameters() []*parameter.Spec { return config.Parameters() }

// AnnouncedPort returns the client port that this node announces to other nodes.
//
// Deprecated: Use [config.Config.AnnouncedPort].
func AnnouncedPort(c *config.Config) int64 { return c.AnnouncedPort() }

// CheckTLS returns an error if the certificates of a configuration cannot be used.
//
// Deprecated: Use [config.Config.TLS].
func CheckTLS(c *config.Config) error {
	_, err := c.TLS()
	return err
}
