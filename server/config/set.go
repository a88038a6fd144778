package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// callback applies a change. Exactly one of the two functions is set.
type callback struct {
	one  func(value string) error // set by OnChange
	many func() error             // set by OnChangeTogether
}

// OnChange registers a function that applies a parameter's new value, before the value is stored. An error rejects the value. ApplyAll
// calls the function once at startup, even for a default value. Functions must be registered before that.
//
// A parameter may have at most one function. A replicated parameter may not have a function unless it has the flag parameter.OwnFirst, in
// which case the function applies the node's own value. OnChange panics if these rules are broken, or if name is not the name of a
// parameter.
func (c *Config) OnChange(name string, apply func(value string) error) {
	c.register(name, &callback{one: apply})
}

// OnChangeTogether registers a function for parameters that only make sense together, such as a certificate and its key. It runs once after
// all of the new values are stored, and reads them from c. On an error it must leave the old values in effect. The rules of OnChange apply.
func (c *Config) OnChangeTogether(apply func() error, names ...string) {
	f := &callback{many: apply}
	for _, name := range names {
		c.register(name, f)
	}
}

func (c *Config) register(name string, f *callback) {
	p := c.byName[name]
	isParameter := p != nil && p.Name == name
	onlyReplicated := isParameter && p.Is(parameter.Replicated) && !p.Is(parameter.OwnFirst)
	if !isParameter || onlyReplicated || c.callbacks[name] != nil {
		panic("config: cannot register a function for " + name)
	}
	c.callbacks[name] = f
}

// Change is a new value for one parameter, from a CONFIG SET command.
type Change struct {
	Parameter  *parameter.Spec
	Value      string // in canonical form
	Replicated bool   // the value is for the whole cluster
	name       string // as the client wrote it
	old        string
}

var (
	errSyntax    = errors.New("syntax error")
	errImmutable = errors.New("can't set immutable config")
	errDuplicate = errors.New("duplicate parameter")
)

// Changes checks the arguments of CONFIG SET, name value [name value ...], and changes nothing. Errors of this method and of
// Apply have Redis' text without the leading "ERR".
func (c *Config) Changes(args [][]byte) ([]Change, error) {
	if len(args)%2 != 0 {
		return nil, errSyntax
	}
	var changes []Change
	for i := 0; i < len(args); i += 2 {
		name := string(args[i])
		p, ok := c.Lookup(name)
		if !ok {
			return nil, fmt.Errorf("Unknown option or number of arguments for CONFIG SET - '%s'", name)
		}
		changes = append(changes, Change{Parameter: p, Value: string(args[i+1]), Replicated: c.setByCluster(p), name: name, old: c.Current(p)})
	}
	seen := map[string]bool{}
	for i := range changes {
		ch := &changes[i]
		lower := strings.ToLower(ch.name)
		if seen[lower] {
			return nil, ch.failed(errDuplicate)
		}
		seen[lower] = true
		c.translateReadOnly(ch)
		if err := ch.check(); err != nil {
			return nil, ch.failed(err)
		}
	}
	return changes, nil
}

// check puts the value into its canonical form. An immutable parameter may be set only to its current value.
func (ch *Change) check() error {
	value, err := ch.Parameter.Update(ch.old, ch.Value)
	if ch.Parameter.Is(parameter.Immutable) && (err != nil || value != ch.old) {
		return errImmutable
	}
	ch.Value = value
	return err
}

// CheckLevel returns an error if the cluster lacks the feature level for one of the changes. It is the state machine that accepts or
// rejects a value; CheckLevel only explains a rejection.
func (c *Config) CheckLevel(changes []Change) error {
	if c.cluster == nil {
		return nil
	}
	level, _ := c.cluster.FeatureLevels()
	for _, ch := range changes {
		if needed := ch.Parameter.LevelOf(ch.Value); ch.Replicated && needed > level {
			return ch.failed(fmt.Errorf("this setting needs feature level %d, and the cluster has %d: upgrade all nodes first", needed, level))
		}
	}
	return nil
}

func (ch *Change) failed(err error) error {
	return fmt.Errorf("CONFIG SET failed (possibly related to argument '%s') - %w", ch.name, err)
}

// Apply stores the new values of this node's parameters and applies them. Changes that are Replicated are left to the caller. If Apply
// fails, or the caller fails to apply the replicated changes, the caller must call Revert. Only one goroutine at a time may run this
// sequence.
func (c *Config) Apply(changes []Change) error {
	for _, ch := range changes {
		if err := c.applyOne(ch, ch.Value); err != nil {
			return ch.failed(err)
		}
	}
	for _, f := range c.together(changes) {
		if err := f.many(); err != nil {
			first := slices.IndexFunc(changes, func(ch Change) bool { return c.callbacks[ch.Parameter.Name] == f })
			return changes[first].failed(err)
		}
	}
	return nil
}

// Revert restores the values from before Apply, even if Apply failed halfway. It continues after an error.
func (c *Config) Revert(changes []Change) error {
	var errs []error
	for _, ch := range slices.Backward(changes) {
		if err := c.applyOne(ch, ch.old); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", ch.Parameter.Name, err))
		}
	}
	// A parameter that was set to its old value, as for a reload of the TLS files, has nothing to restore.
	changed := slices.DeleteFunc(slices.Clone(changes), func(ch Change) bool { return ch.Value == ch.old })
	for _, f := range c.together(changed) {
		errs = append(errs, f.many())
	}
	return errors.Join(errs...)
}

// ApplyAll applies the values of all parameters. It is called once, at startup.
func (c *Config) ApplyAll() error {
	var all []Change
	for _, p := range c.table {
		if f := c.callbacks[p.Name]; f != nil && f.one != nil {
			if err := f.one(c.Get(p.Name)); err != nil {
				return err
			}
		}
		all = append(all, Change{Parameter: p})
	}
	for _, f := range c.together(all) {
		if err := f.many(); err != nil {
			return err
		}
	}
	return nil
}

// applyOne applies the new or the old value of a change, and stores it.
func (c *Config) applyOne(ch Change, value string) error {
	p := ch.Parameter
	if ch.Replicated {
		return nil
	}
	if f := c.callbacks[p.Name]; f != nil && f.one != nil {
		if err := f.one(value); err != nil {
			return err
		}
	}
	c.store(p, value)
	return nil
}

// together returns the OnChangeTogether functions that the changes affect, without duplicates.
func (c *Config) together(changes []Change) []*callback {
	var list []*callback
	for _, ch := range changes {
		if f := c.callbacks[ch.Parameter.Name]; f != nil && f.many != nil && !slices.Contains(list, f) {
			list = append(list, f)
		}
	}
	return list
}
