package command

import "github.com/redraftdb/redraft/fsm/command/usage"

// Argument is the former name of a type.
//
// Deprecated: Use [usage.Argument].
type Argument = usage.Argument

// Type is the former name of a type.
//
// Deprecated: Use [usage.Type].
type Type = usage.Type

// String is the former name of a constant.
//
// Deprecated: Use [usage.String].
const String = usage.String

// Integer is the former name of a constant.
//
// Deprecated: Use [usage.Integer].
const Integer = usage.Integer

// Double is the former name of a constant.
//
// Deprecated: Use [usage.Double].
const Double = usage.Double

// Key is the former name of a constant.
//
// Deprecated: Use [usage.Key].
const Key = usage.Key

// Pattern is the former name of a constant.
//
// Deprecated: Use [usage.Pattern].
const Pattern = usage.Pattern

// UnixTime is the former name of a constant.
//
// Deprecated: Use [usage.UnixTime].
const UnixTime = usage.UnixTime

// PureToken is the former name of a constant.
//
// Deprecated: Use [usage.PureToken].
const PureToken = usage.PureToken

// OneOf is the former name of a constant.
//
// Deprecated: Use [usage.OneOf].
const OneOf = usage.OneOf

// Block is the former name of a constant.
//
// Deprecated: Use [usage.Block].
const Block = usage.Block

// Reaches returns the option by which a command reads keys that are not among its arguments, or "".
//
// Deprecated: Use [Spec.DynamicKeysOption].
func (s *Spec) Reaches(args [][]byte) (option string) { return s.DynamicKeysOption(args) }
