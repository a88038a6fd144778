package member

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/placement"
)

// crossGroupLevel is the feature level from which a command may have keys in several slots of a sharded cluster.
const crossGroupLevel = 12

const aboutFailures = "docs/sharding-clients.md says what to change."

// PreviewSpread returns what Spread would do, and which commands would fail afterwards. It changes nothing.
func (o *Operator) PreviewSpread(ctx context.Context) (string, error) {
	err := o.reach(ctx, func(c *overview.Cluster) error { return checkDataGroups(c, dataGroups(c)) })
	if err != nil {
		return "", err
	}
	lines := planOf(o.cluster)
	if o.cluster.Mode != overview.Spread {
		lines = slices.Concat(lines, []string{""}, failureReport(o.cluster))
	}
	if report := o.refusalReport(ctx); report != "" {
		lines = append(lines, "", report)
	}
	return strings.Join(append(lines, "", "Nothing was changed."), "\n"), nil
}

// refusalReport says why the cluster would reject Spread, or why that is not known. It returns an empty string if there is no obstacle.
func (o *Operator) refusalReport(ctx context.Context) string {
	_, err := o.contacts.do(ctx, o.contacts.addrs[0], "RAFT", "CHECKSPREAD")
	code, text := splitReply(err)
	switch {
	case err == nil, code == "ERR" && strings.HasPrefix(text, "unknown subcommand"): // an earlier version cannot tell
		return ""
	case code == "ERR":
		return "The cluster would reject `redraft spread` now: " + text
	}
	return "It is not known whether the cluster would accept `redraft spread`: " + overview.Printable(err.Error())
}

// planOf describes the groups that Spread aims for. The cluster chooses their members and their slots only when it makes each step.
func planOf(c *overview.Cluster) (lines []string) {
	owned := map[string]int{} // the slots of each node's home group
	for _, g := range dataGroups(c) {
		owned[g.Home] = g.SlotCount
	}
	toShare := slots.Count
	var homes, leftOut []string
	for _, n := range c.Nodes {
		switch {
		case n.Role == overview.Replica:
			leftOut = append(leftOut, n.Name()+" gets no slots, because it is a replica.")
		case n.Draining:
			leftOut = append(leftOut, n.Name()+" gets no slots, because it is drained.")
		case !n.Up:
			leftOut = append(leftOut, n.Name()+" gets no new slots, because it is down.")
			toShare -= owned[n.ID]
		default:
			homes = append(homes, n.ID)
		}
	}
	if len(homes) == 0 {
		return append(leftOut, "No node can take slots.")
	}
	share, extra := toShare/len(homes), toShare%len(homes)
	moving := toShare
	for _, id := range homes {
		staying := min(owned[id], share)
		if owned[id] > share && extra > 0 {
			staying++
			extra--
		}
		moving -= staying
	}
	copies := min(placement.GroupSize, len(filter(c.Nodes, takesGroups)))
	lines = []string{fmt.Sprintf("%d of %d slots would move. Each of these nodes would lead a group with about %d slots, which is kept on %s:",
		moving, slots.Count, share, countOfNodes(copies))}
	for _, id := range homes {
		lines = append(lines, fmt.Sprintf("  %s (%d slots now)", c.Name(id), owned[id]))
	}
	return append(lines, leftOut...)
}

func countOfNodes(n int) string {
	if n == 1 {
		return "1 node"
	}
	return fmt.Sprint(n, " nodes")
}

// failureReport says which commands would fail once the cluster is sharded, and how far that is known.
func failureReport(c *overview.Cluster) (lines []string) {
	u := c.Unshardable
	switch {
	case len(u.Counts) > 0:
		lines = append(lines, "The nodes have run commands that would fail in a sharded cluster:")
		lines = append(lines, failureCounts(u.Counts)...)
		lines = append(lines, aboutFailures)
	case len(u.Uncounted) < len(c.Nodes):
		lines = append(lines, "The nodes have counted no command that would fail in a sharded cluster.")
	}
	if len(u.Uncounted) < len(c.Nodes) {
		lines = append(lines, "Each node has counted since its start, or since CONFIG RESETSTAT.")
	}
	if len(u.Uncounted) > 0 {
		lines = append(lines, "Nodes that are down or run an earlier version report no failing commands: "+strings.Join(u.Uncounted, ", ")+".")
	}
	if c.FeatureLevel < crossGroupLevel {
		lines = append(lines, levelWarning())
	}
	return lines
}

func levelWarning() string {
	return fmt.Sprintf("Until the cluster has feature level %d, most commands and transactions with keys in several slots fail too.",
		crossGroupLevel)
}

// failureCounts returns a line for each kind of command.
func failureCounts(counts map[string]int64) (lines []string) {
	descriptions := map[string]string{}
	for o := range command.Obstacles() {
		descriptions[o.String()] = o.Describe()
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		line := fmt.Sprintf("%10d  %s", counts[kind], kind)
		if description := descriptions[kind]; description != "" {
			line += ": " + description
		}
		lines = append(lines, line)
	}
	return lines
}

// warnOfFailures is a goal that is always reached. If the cluster is not sharded yet, it says which commands will fail.
func (o *Operator) warnOfFailures(c *overview.Cluster) error {
	if c.Mode == overview.Spread {
		return nil
	}
	if counts := c.Unshardable.Counts; len(counts) > 0 {
		o.progress.say("warning: the nodes have run commands that will fail in a sharded cluster:")
		for _, line := range failureCounts(counts) {
			o.progress.say(line)
		}
		o.progress.say(aboutFailures + " `redraft gather` goes back to one group.")
	}
	if c.FeatureLevel < crossGroupLevel {
		o.progress.say("warning: " + levelWarning())
	}
	return nil
}
