package config

// FitTimeouts adjusts the timeouts that were not given.
//
// Deprecated: Use [Config.AdjustTimeouts].
func (c *Config) FitTimeouts() error { return c.AdjustTimeouts() }

// Seeds returns alternating names and values of the replicated parameters for a new cluster.
//
// Deprecated: Use [Config.InitialSettings].
func (c *Config) Seeds() []string {
	var seeds []string
	for _, s := range c.InitialSettings() {
		seeds = append(seeds, s.Name, s.Value)
	}
	return seeds
}
