package config

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// The profiles: sets of timeouts for different networks.
const (
	profileLAN = "lan"
	profileWAN = "wan" // for round trips of up to about 100 ms
)

// timeout is a timeout of the cluster, in ms, with its value in each profile. Heartbeats may be late by several round trips, so the wan
// profile has longer timeouts; its followers also learn of commits less often.
type timeout struct {
	name, lan, wan string
	min, max       int64
	help           string
}

func timeouts() []timeout {
	return []timeout{
		{"heartbeat-timeout", "300", "1500", 50, 60000,
			"how long the leader may be silent before an election starts; must be the same on all nodes"},
		{"election-timeout", "300", "1500", 50, 60000,
			"how long a candidate has to win an election; at least heartbeat-timeout; must be the same on all nodes"},
		{"lease-timeout", "300", "1000", 20, 60000,
			"how long a voter refuses to vote for another node after acknowledging a leader; at most heartbeat-timeout; must be the " +
				"same on all nodes"},
		{"commit-timeout", "4", "20", 1, 1000,
			"how long the leader waits after a commit before it sends the commit index to followers that do not have it yet"},
	}
}

// timeoutParameters lists the profile and the timeouts. The defaults come from the lan profile.
func timeoutParameters() []*parameter.Spec {
	list := []*parameter.Spec{{Name: "profile", Kind: parameter.Enum, Default: profileLAN, Values: []string{profileLAN, profileWAN},
		Flags: parameter.Immutable, Help: "preset timeouts for nodes that are close together or far apart; must be the same on all " +
			"nodes"}}
	for _, t := range timeouts() {
		list = append(list, &parameter.Spec{Name: t.name, Kind: parameter.Int, Default: t.lan, Min: t.min, Max: t.max,
			Flags: parameter.Immutable, Usage: "ms", Help: t.help + fmt.Sprintf("; %s with profile %s", t.wan, profileWAN)})
	}
	return list
}

// AdjustTimeouts gives each timeout that was not set its value from the profile, and adjusts that value to fit the timeouts that were set.
// Call it after reading the file and the flags. It returns an error if the timeouts that were set contradict each other.
func (c *Config) AdjustTimeouts() error {
	for _, t := range timeouts() {
		if !c.Given(t.name) && c.Get("profile") == profileWAN {
			c.Adjust(t.name, t.wan)
		}
	}
	heartbeat := c.Get("heartbeat-timeout")
	if c.Int("election-timeout") < c.Int("heartbeat-timeout") {
		if c.Given("election-timeout") {
			return fmt.Errorf("election-timeout: at least heartbeat-timeout, which is %s", heartbeat)
		}
		c.Adjust("election-timeout", heartbeat)
	}
	if c.Int("lease-timeout") > c.Int("heartbeat-timeout") {
		if c.Given("lease-timeout") {
			return fmt.Errorf("lease-timeout: at most heartbeat-timeout, which is %s", heartbeat)
		}
		c.Adjust("lease-timeout", heartbeat)
	}
	return nil
}
