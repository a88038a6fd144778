// Package config holds the configuration of a node.
//
// [Parameters] is the table of all parameters, each described by a parameter.Spec. A [Config] holds their values. It starts with the
// defaults and is changed in three ways, each of which overrides the one before:
//
//  1. [Reader.File] reads a file in the syntax of redis.conf.
//  2. [Reader.Flags] takes the flags of the command line.
//  3. Changes and Apply execute CONFIG SET at runtime.
//
// The table includes every directive of Redis 5 to 8.6, and of Valkey up to 9.1. [Reader.Classify] puts each line and flag into a [Class]:
// in force, overridden, without effect, refused, or invalid.
//
// Most parameters belong to one node. A replicated parameter belongs to the cluster: its value in a Config applies only to a new cluster
// (InitialSettings), and Current returns the value that is in effect.
//
// The package does not depend on the server. Most code reads a value whenever it needs it (Get, Int, Bool). Code that has to act on a
// change registers a function with OnChange or OnChangeTogether. Values that are more than a word or a number have a parser here, such as
// ParseSavePoints.
package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// ErrUnknownParameter means that there is no parameter with the given name. The text is the same as in Redis.
var ErrUnknownParameter = errors.New("Bad directive or wrong number of arguments")

// Config holds the value of every parameter. New returns one. Its methods may be called from any goroutine, except those that
// register functions.
type Config struct {
	table     []*parameter.Spec
	byName    map[string]*parameter.Spec // by name and alias
	callbacks map[string]*callback       // by name; see OnChange
	cluster   Cluster                    // nil until ReplicatedFrom is called

	mu       sync.RWMutex
	values   map[string]string     // by name, in canonical form
	given    map[string]bool       // by name; see Given
	adjusted map[string]adjustment // by name; see Adjust
}

// An adjustment holds the values of a parameter before and after Adjust.
type adjustment struct{ from, to string }

// New returns a Config in which every parameter has its default.
func New() *Config {
	c := &Config{table: Parameters(), byName: map[string]*parameter.Spec{}, callbacks: map[string]*callback{},
		values: map[string]string{}, given: map[string]bool{}, adjusted: map[string]adjustment{}}
	for _, p := range c.table {
		for _, name := range p.Names() {
			c.byName[name] = p
		}
		c.values[p.Name] = p.Default
	}
	return c
}

// Parameters returns the table of parameters, in the order of help and documentation.
func (c *Config) Parameters() []*parameter.Spec { return c.table }

// Lookup finds a parameter by its name or an alias, ignoring case.
func (c *Config) Lookup(name string) (*parameter.Spec, bool) {
	p, ok := c.byName[strings.ToLower(name)]
	return p, ok
}

// Set sets a parameter, even an immutable one. For a constant, it rejects any value but the actual one. It does not call the registered
// functions. The error names the parameter.
func (c *Config) Set(name, value string) error {
	p, ok := c.Lookup(name)
	if !ok {
		return fmt.Errorf("%q: %w", name, ErrUnknownParameter)
	}
	v, err := p.Update(c.Get(p.Name), value)
	if err != nil {
		return fmt.Errorf("%s: %w", p.Name, err)
	}
	c.store(p, v)
	return nil
}

func (c *Config) store(p *parameter.Spec, value string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values[p.Name] = value
	c.given[p.Name] = true
}

// Adjust sets a parameter to a value that is derived from something else, such as another parameter. The value does not count as given.
func (c *Config) Adjust(name, value string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.adjusted[name] = adjustment{from: c.unadjusted(name), to: value}
	c.values[name] = value
}

// unadjusted returns the value that a parameter would have without Adjust. The caller holds mu.
func (c *Config) unadjusted(name string) string {
	if a, ok := c.adjusted[name]; ok && a.to == c.values[name] {
		return a.from
	}
	return c.values[name]
}

// Get returns the value of the parameter name, which must not be an alias. It panics if there is no such parameter, because that is a
// programming error.
func (c *Config) Get(name string) string {
	if p := c.byName[name]; p != nil && p.Derive != nil {
		return p.Derive(c)
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	v, ok := c.values[name]
	if !ok {
		panic("config: no parameter " + name)
	}
	return v
}

// Int is like Get, but for a parameter of kind Int, Memory or Octal.
func (c *Config) Int(name string) int64 {
	base := 10
	if c.byName[name].Kind == parameter.Octal {
		base = 8
	}
	n, err := strconv.ParseInt(c.Get(name), base, 64)
	if err != nil {
		panic("config: parameter " + name + " is not a number")
	}
	return n
}

// Bool is like Get, but for a parameter of kind Bool.
func (c *Config) Bool(name string) bool { return c.Get(name) == "yes" }

// Given reports whether a file, a flag or CONFIG SET has set a parameter, even to its default.
func (c *Config) Given(name string) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.given[name]
}

// InitialSettings returns the values of the replicated parameters for a new cluster. It leaves out credentials that this node does not have
// and other nodes may have (masterauth), and parameters with the flag parameter.Explicit that were not given.
func (c *Config) InitialSettings() []fsm.Setting {
	var settings []fsm.Setting
	for _, p := range c.table {
		if p.Is(parameter.Explicit) && !c.Given(p.Name) {
			continue
		}
		missingCredential := p.Is(parameter.OwnFirst|parameter.Sensitive) && c.Get(p.Name) == ""
		if p.Is(parameter.Replicated) && !missingCredential {
			settings = append(settings, fsm.Setting{Name: p.Name, Value: c.Get(p.Name)})
		}
	}
	return settings
}

// Cluster provides the values of the replicated parameters. *fsm.Machine implements it.
type Cluster interface {
	// Setting returns the cluster's value of a parameter. ok is false if the cluster has no value, in which case each node uses its own
	// (parameter.OwnFirst).
	Setting(name string) (value string, ok bool)
	FeatureLevels() (current, newest uint64)
}

// ReplicatedFrom makes Current take the values of replicated parameters from cluster. It is called once, before other goroutines use c.
func (c *Config) ReplicatedFrom(cluster Cluster) { c.cluster = cluster }

// Current returns the value that is in effect: the cluster's value for a replicated parameter, and this node's value for any other.
func (c *Config) Current(p *parameter.Spec) string {
	if p.Is(parameter.Replicated) && c.cluster != nil {
		if value, ok := c.cluster.Setting(p.Name); ok {
			return value
		}
	}
	return c.Get(p.Name)
}

// wasSet reports whether the current value of a parameter with the parameter.Explicit flag was set explicitly, and is not just the default.
func (c *Config) wasSet(p *parameter.Spec) bool {
	if cl, ok := c.cluster.(interface{ WasSet(name string) bool }); ok {
		return cl.WasSet(p.Name)
	}
	return c.Given(p.Name)
}

// setByCluster reports whether CONFIG SET changes a parameter for the whole cluster.
func (c *Config) setByCluster(p *parameter.Spec) bool {
	if p.Is(parameter.OwnFirst) && c.cluster != nil {
		level, _ := c.cluster.FeatureLevels()
		return level >= p.Level
	}
	return p.Is(parameter.Replicated)
}

// Match returns names and current values for CONFIG GET: name, value, name, value … An argument without wildcards is looked up directly, so
// it also finds hidden parameters. Each name is returned once.
func (c *Config) Match(patterns [][]byte) []string {
	var pairs []string
	done := map[string]bool{}
	add := func(name string, p *parameter.Spec) {
		if !done[name] && !p.Is(parameter.Secret) {
			done[name] = true
			pairs = append(pairs, name, c.Current(p))
		}
	}
	for _, pattern := range patterns {
		text := strings.ToLower(string(pattern))
		if !strings.ContainsAny(text, `*?[\`) {
			if p, ok := c.byName[text]; ok {
				add(text, p)
			}
			continue
		}
		for _, p := range c.table {
			for _, name := range p.Names() {
				// Exporters recognize passwords by the parameter's name, and would not redact them under an alias. So a pattern does not
				// match the alias of a sensitive parameter.
				sensitiveAlias := p.Is(parameter.Sensitive) && name != p.Name
				hidden := p.Is(parameter.Hidden) || sensitiveAlias
				if !hidden && glob.Match([]byte(text), []byte(name)) {
					add(name, p)
				}
			}
		}
	}
	return pairs
}
