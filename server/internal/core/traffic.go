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

// WantsTraffic reports whether sessions must measure the request and the reply of each command, given that no request or reply is larger
// than these sizes.
func (c *Costs) WantsTraffic(request, reply int) bool {
	return c.LargeRequests.Wants(int64(request)) || c.LargeReplies.Wants(int64(reply)) || c.HotKeys.On() || c.Slots.On()
}

// HasSlotStats reports whether a value of cluster-slot-stats-enabled includes "cpu", "net" or "mem". Every value includes "".
func HasSlotStats(setting, kind string) bool {
	return setting == "yes" || strings.Contains(setting, kind)
}

// ApplySlotStats applies cluster-slot-stats-enabled.
func (c *Costs) ApplySlotStats(value string) error {
	c.Slots.Switch(HasSlotStats(value, "cpu") || HasSlotStats(value, "net"))
	return nil
}
