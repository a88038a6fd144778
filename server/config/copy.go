package config

import (
	"errors"
	"maps"
	"slices"
)

// SecretVariable is the environment variable from which the redraft command takes the cluster secret, if no parameter gives one.
const SecretVariable = "REDRAFT_CLUSTER_SECRET"

// PasswordVariable is the environment variable from which the redraft command takes requirepass, if no file or flag sets it.
const PasswordVariable = "REDRAFT_REQUIREPASS"

// FromMap returns a Config in which the given parameters are set. values maps names to values, in the form that Set takes. The error names
// each value that is rejected.
func FromMap(values map[string]string) (*Config, error) {
	c := New()
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(values)) {
		problems = append(problems, c.Set(name, values[name]))
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	return c, nil
}

// Clone returns a Config with the same values, but without the registered functions and the cluster.
func (c *Config) Clone() *Config {
	clone := New()
	c.mu.RLock()
	defer c.mu.RUnlock()
	clone.values = maps.Clone(c.values)
	clone.given = maps.Clone(c.given)
	clone.adjusted = maps.Clone(c.adjusted)
	return clone
}
