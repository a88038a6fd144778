// Package parameter describes configuration parameters and checks their values.
//
// A Spec declares one parameter. Everything that deals with the parameter reads that Spec: the configuration file, the
// command line, CONFIG GET and SET, help, documentation and the replicated state. There are two tables of Specs.
// Package fsm lists the replicated parameters, which commands read as they are applied; package server/config adds
// those of a single node.
//
// A value has one canonical form, which [Spec.Normalize] returns: "yes" for "YES", "1048576" for "1mb". Only
// canonical values are stored, logged, compared and shown.
package parameter

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Kind says how values of a parameter are written.
type Kind int

// The kinds of parameters.
const (
	String Kind = iota // any text
	Bool               // yes or no
	Int                // a decimal integer from Min to Max
	Memory             // a number of bytes from Min to Max, with an optional unit; see ParseMemory
	Enum               // one of Values, ignoring case
	Octal              // file permissions, up to 777
)

// Flags are properties of a parameter.
type Flags uint

// The flags of parameters.
const (
	// Immutable parameters are set by the file and the command line, not by CONFIG SET. A replicated one is chosen
	// when the cluster is created.
	Immutable Flags = 1 << iota
	// Replicated parameters belong to the cluster: CONFIG SET proposes an entry. The file and the command line set
	// them only for a new cluster.
	Replicated
	// Sensitive values are not shown by MONITOR or in the slow log.
	Sensitive
	// Secret parameters are unknown to CONFIG GET.
	Secret
	// Hidden parameters are shown by CONFIG GET only when it is given their full name, not a pattern.
	Hidden
	// Internal parameters are not part of the configuration: DEBUG sets them, for tests.
	Internal
	// MultiArg values are lists of words. Several lines of a file, or several command-line flags, are combined into one list.
	MultiArg
	// AliasMultiArg values may be several words if the parameter is set by an alias, but not if it is set by its name: "replicaof host
	// port".
	AliasMultiArg
	// OwnFirst parameters are replicated, but were per-node parameters below the feature level in Spec.Level. Each node uses its own value
	// until the cluster has a value, which is set either when the cluster is created or by a CONFIG SET once it has reached that level.
	OwnFirst
	// Partial parameters consist of several parts. A new value changes only the parts that it names.
	Partial
	// LastWins marks a MultiArg parameter whose lines are not combined: the last line or flag replaces the others.
	LastWins
	// Explicit parameters are replicated, and have a different effect once they have been set, even to their default. A new cluster
	// gets such a parameter only if the file or the command line sets it.
	Explicit
	// Discreet parameters may be given a secret by mistake. Their Check rejects it, and a rejected value is not shown.
	Discreet
)

// Settings gives the values of a node's parameters, by name.
type Settings interface {
	Get(name string) string
	Given(name string) bool // whether a file, a flag or CONFIG SET has set the parameter
}

// Refusal describes the unsupported values of a parameter that a node must reject, because ignoring them would lose data or lift a
// restriction.
type Refusal struct {
	When    string                              // describes the values for the documentation
	Applies func(value string, s Settings) bool // if nil, every value except the one in effect is refused
	Advice  string                              // why the value is refused, and what to write instead
}

// Spec declares a parameter. Nothing changes it afterwards, so goroutines may share it.
type Spec struct {
	Name    string   // in lower case
	Aliases []string // older names, which CONFIG and the command line also accept
	Group   string   // the heading in help and documentation
	Flags   Flags
	Kind    Kind   // how values are written; Memory for a number of bytes
	Default string // in canonical form
	Min     int64  // for Int and Memory, inclusive
	Max     int64  // for Int and Memory, inclusive
	Values  []string

	// Accepted, if set, lists the only values that redraft supports; CONFIG SET refuses any other with Reason. Such a
	// parameter exists so that files written for Redis work, and CONFIG GET reports the actual behavior. In a file or a flag,
	// any other value has no effect, unless Refusal applies to it. A parameter with a Reason and without Accepted accepts
	// every value, and ignores it.
	Accepted []string
	Reason   string
	Refusal  *Refusal

	// Derive, if set, returns the value in effect, which follows from other parameters or from the system. That value is then the only
	// accepted one, and Accepted merely holds the default.
	Derive func(s Settings) string

	// Level is the feature level that introduced a replicated parameter. Versions below it do not know the parameter.
	Level uint64

	// ValueLevels holds the feature levels of the Values that were introduced after the parameter itself; see At.
	ValueLevels map[string]uint64

	// Check, if set, validates a value after the checks for Kind have passed, and returns its canonical form.
	Check func(value string) (string, error)

	// EarlierCheck replaces Check below the feature level CheckLevel, at which more values became valid; see At.
	EarlierCheck func(value string) (string, error)
	CheckLevel   uint64

	// Line, if set, turns the words of one line of the file into a value. If such a parameter has several lines, their values are joined
	// with newlines.
	Line func(words []string) string

	Usage string // what help calls the value, such as "port" or "seconds"; if empty, help chooses a word based on Kind
	Help  string // one line without a period
}

var (
	errNotBool   = errors.New("argument must be 'yes' or 'no'")
	errNotInt    = errors.New("argument couldn't be parsed into an integer")
	errNotMemory = errors.New("argument must be a memory value")
	errNotOctal  = errors.New("argument couldn't be parsed as an octal number")
)

// Is reports whether the parameter has all of the flags.
func (s *Spec) Is(f Flags) bool { return s.Flags&f == f }

// Names returns the name and the aliases.
func (s *Spec) Names() []string { return append([]string{s.Name}, s.Aliases...) }

// Named reports whether name is the name or an alias, ignoring case.
func (s *Spec) Named(name string) bool {
	return slices.ContainsFunc(s.Names(), func(n string) bool { return strings.EqualFold(n, name) })
}

// At returns the parameter as versions at the given feature level know it: without the values of higher levels.
func (s *Spec) At(level uint64) *Spec {
	earlier := *s
	earlier.Values = slices.DeleteFunc(slices.Clone(s.Values), func(v string) bool { return s.ValueLevels[v] > level })
	if level < s.CheckLevel {
		earlier.Check = s.EarlierCheck
	}
	return &earlier
}

// LevelOf returns the lowest feature level at which the parameter can be set to the given value, which must be canonical.
func (s *Spec) LevelOf(value string) uint64 {
	if s.EarlierCheck != nil {
		if _, err := s.EarlierCheck(value); err != nil {
			return s.CheckLevel
		}
	}
	return max(s.Level, s.ValueLevels[value])
}

// Normalize returns the canonical form of a value, or an error with the wording of CONFIG SET.
func (s *Spec) Normalize(value string) (string, error) { return s.Update(s.Default, value) }

// Update is like Normalize, but also takes the parameter's current value, oldValue. Update and Normalize differ only for Partial
// parameters and those with Derive.
func (s *Spec) Update(oldValue, value string) (string, error) {
	value, err := s.Parse(oldValue, value)
	if err != nil || s.Accepted == nil {
		return value, err
	}
	accepted := s.Accepted
	if s.Derive != nil {
		accepted = []string{oldValue}
	}
	if !slices.Contains(accepted, value) {
		err = fmt.Errorf("only '%s' is true of this server: %s", strings.Join(accepted, "' or '"), s.Reason)
	}
	return value, err
}

// Parse is like Update without the check against Accepted.
func (s *Spec) Parse(oldValue, value string) (string, error) {
	if s.Is(Partial) {
		value = oldValue + " " + value
	}
	value, err := s.canonical(value)
	if err == nil && s.Check != nil {
		value, err = s.Check(value)
	}
	return value, err
}

// canonical checks a value against the Kind.
func (s *Spec) canonical(value string) (string, error) {
	switch s.Kind {
	case Bool:
		v := strings.ToLower(value)
		if v != "yes" && v != "no" {
			return "", errNotBool
		}
		return v, nil
	case Int:
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return "", errNotInt
		}
		return s.inRange(n)
	case Memory:
		n, ok := ParseMemory(value)
		if !ok {
			return "", errNotMemory
		}
		return s.inRange(n)
	case Enum:
		if v := strings.ToLower(value); slices.Contains(s.Values, v) {
			return v, nil
		}
		return "", fmt.Errorf("argument(s) must be one of the following: %s", strings.Join(s.Values, ", "))
	case Octal:
		n, err := strconv.ParseUint(value, 8, 32)
		if err != nil || n > 0o777 {
			return "", errNotOctal
		}
		return strconv.FormatUint(n, 8), nil
	}
	return value, nil
}

func (s *Spec) inRange(n int64) (string, error) {
	if n < s.Min || n > s.Max {
		return "", fmt.Errorf("argument must be between %d and %d inclusive", s.Min, s.Max)
	}
	return strconv.FormatInt(n, 10), nil
}

// ParseMemory reads a number of bytes as redis.conf writes it: an integer and a case-insensitive unit. k, m and g are
// powers of 1000; kb, mb and gb are powers of 1024; b and no unit are bytes.
func ParseMemory(s string) (int64, bool) {
	digits := strings.TrimRight(s, "kmgbKMGB")
	unit, ok := map[string]int64{
		"": 1, "b": 1, "k": 1e3, "kb": 1 << 10, "m": 1e6, "mb": 1 << 20, "g": 1e9, "gb": 1 << 30,
	}[strings.ToLower(s[len(digits):])]
	n, err := strconv.ParseInt(digits, 10, 64)
	if !ok || err != nil || n < 0 || n > (1<<63-1)/unit {
		return 0, false
	}
	return n * unit, true
}
