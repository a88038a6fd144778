package core

import (
	"strings"

	"github.com/redraftdb/redraft/server/internal/hotspots"
	"github.com/redraftdb/redraft/server/stats"
)

// Costs records which commands, keys and slots take the most time and traffic.
type Costs struct {
	Slowlog, LargeRequests, LargeReplies stats.Slowlog // the logs of COMMANDLOG

	HotKeys hotspots.Keys
	Slots   hotspots.Slots
}

// WantsTraffic reports whether sessions must measure the request and the reply of each command, given upper bounds on their sizes in bytes.
func (c *Costs) WantsTraffic(maxRequest, maxReply int) bool {
	return c.LargeRequests.Wants(int64(maxRequest)) || c.LargeReplies.Wants(int64(maxReply)) || c.HotKeys.On() || c.Slots.On()
}

// HasSlotStats reports whether setting, a value of cluster-slot-stats-enabled, enables the given kind of statistics: "cpu", "net" or "mem".
// The empty kind is always enabled.
func HasSlotStats(setting, kind string) bool {
	return setting == "yes" || strings.Contains(setting, kind)
}

// ApplySlotStats applies cluster-slot-stats-enabled.
func (c *Costs) ApplySlotStats(value string) error {
	c.Slots.Switch(HasSlotStats(value, "cpu") || HasSlotStats(value, "net"))
	return nil
}
