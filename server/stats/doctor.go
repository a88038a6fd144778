package stats

import (
	"fmt"
	"strings"
	"time"
)

// Doctor returns the report of LATENCY DOCTOR: a line for each event, and advice. The advice about slow commands depends on whether the
// slow log's threshold is low enough to record them.
func (l *Latencies) Doctor(slow *Slowlog) string {
	events := l.Events()
	var b strings.Builder
	switch {
	case len(events) > 0:
		l.report(&b, events, slow)
	case l.Threshold() == 0:
		b.WriteString("Latencies are not monitored on this node. CONFIG SET latency-monitor-threshold <ms> has it keep whatever takes so long or longer.\n")
	default:
		fmt.Fprintf(&b, "Nothing on this node has taken %d ms or longer since the last LATENCY RESET.\n", l.Threshold())
	}
	return b.String()
}

func (l *Latencies) report(b *strings.Builder, events []string, slow *Slowlog) {
	now := time.Now()
	b.WriteString("These events have taken long on this node:\n\n")
	var advice []string
	for i, event := range events {
		series := l.Get(event)
		if series == nil {
			continue
		}
		summary := series.Summary(now)
		fmt.Fprintf(b, "%d. %s: %d latency spikes (average %dms, mean deviation %dms, period %.2f sec). Worst all time event %dms.\n",
			i+1, event, summary.Samples, summary.Mean, summary.Deviation, float64(summary.Period)/float64(summary.Samples), series.Max)
		advice = append(advice, l.advise(event, slow)...)
	}
	b.WriteString("\nWhat could help:\n\n")
	seen := map[string]bool{}
	for _, line := range advice {
		if !seen[line] {
			seen[line] = true
			b.WriteString("- " + line + "\n")
		}
	}
}

// advise returns what an operator can do about an event.
func (l *Latencies) advise(event string, slow *Slowlog) []string {
	const (
		disk = "The log is synced before a write is answered, so the disk's sync is part of every write. Give the data directory a disk of its own, an SSD with power-loss protection if there is one; see what else writes to it."
		peer = "A write waits for a majority of the voters, and a read on a follower for the leader. Look at the nodes' disks and at the network between them: INFO raft and INFO replication tell how far behind each is."
		cpu  = "What should take microseconds took milliseconds: the process did not get the processor, or waited for its memory. Look for other load on this machine, for a limit of its container, and for swapping."
	)
	switch event {
	case EventCommand:
		return []string{l.adviseSlowlog(slow), "Commands that look at many elements hold up the others. Use their COUNT options, the SCAN family instead of KEYS, and smaller values."}
	case EventFast:
		return []string{cpu}
	case EventExpire:
		return []string{"Many keys fell due at the same moment. Spread their deadlines a little."}
	case EventLogSync:
		return []string{disk}
	case EventCommit:
		return []string{disk, peer}
	case EventReadIndex:
		return []string{peer, "Reads that may be a little old need not wait: RAFT CONSISTENCY and the parameter read-consistency choose what is enough."}
	}
	return nil
}

// adviseSlowlog says how to find the slow commands in the slow log.
func (l *Latencies) adviseSlowlog(slow *Slowlog) string {
	threshold := l.Threshold() * 1000 // µs, as in the slow log
	slowlogThreshold := slow.Threshold()
	switch {
	case slowlogThreshold < 0:
		return fmt.Sprintf("The slow log is off. CONFIG SET slowlog-log-slower-than %d has it name the commands.", threshold)
	case threshold > 0 && slowlogThreshold > threshold:
		return fmt.Sprintf("The slow log names slower commands than these only. CONFIG SET slowlog-log-slower-than %d would name them.", threshold)
	}
	return "SLOWLOG GET names the commands."
}
