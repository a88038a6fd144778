package info

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/history"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/resp"
)

// AskHistory is a request for server.Server.HandleAsk. The answer is the result of History.Answer.
const AskHistory = 'H'

// historyTimeout is how long INFO history waits for the other nodes.
const historyTimeout = 500 * time.Millisecond

// History measures this node for INFO history, and collects the measurements of the others.
type History struct {
	Node     *core.Node
	Groups   *groups.Set
	Sessions *session.Host

	Own   history.Ring
	peers history.Peers
}

// Sample adds a point if one is due. The server's tick calls it.
func (h *History) Sample(now time.Time) { h.Own.Advance(now, h.measure) }

// Answer answers the request AskHistory.
func (h *History) Answer() ([]byte, error) { return history.Encode(h.Own.Points(time.Now())) }

// measure returns the current figures for history.Ring.Advance. It counts only commands on data, so that a node looks idle while it is only
// being monitored.
func (h *History) measure() history.Point {
	p := history.Point{history.Memory: h.Groups.UsedMemory(), history.Clients: int64(h.Sessions.Len()), history.Lag: h.largestLag()}
	resident, _ := systemMemory()
	p[history.Resident] = cmp.Or(resident, history.Unknown)
	for _, e := range h.Node.Commands.All {
		if e.Route == commands.OnSession {
			continue
		}
		kind := history.Reads
		if e.Writes() {
			kind = history.Writes
		}
		calls, took := e.Stats.Calls()
		p[kind] += int64(calls)
		p[history.ExecutionMicros] += took.Microseconds()
	}
	return p
}

// largestLag returns the value for history.Lag. Members that are down do not count, since their lag would dwarf the lag of the others.
func (h *History) largestLag() int64 {
	lag, c := int64(history.Unknown), h.Node.Cluster()
	for _, g := range h.Groups.HostedGroups() {
		if c == nil || !c.Leads(g.Number) {
			continue
		}
		for _, m := range c.Members(g.Number) {
			if m.Known && !m.Down {
				lag = max(lag, 0, -m.Ahead)
			}
		}
	}
	return lag
}

// lines writes the History section: one line per node, this node first.
func (h *History) lines(v *view, line func(name, value string)) {
	var others []string
	if c := h.Node.Cluster(); c != nil {
		v.caller.Client().Untimed(func() string {
			v.caller.HandOff()
			others = h.askOthers(c, v.now)
			return ""
		})
	}
	line("history_step_ms", decimalOf(history.Step.Milliseconds()))
	own, end := h.Own.PointsAndEnd(v.now)
	line("history_end_ms", decimalOf(end.Round(time.Millisecond).UnixMilli()))
	line("history_node0", h.format(h.Node.ID, own))
	for i, id := range others {
		line(fmt.Sprint("history_node", i+1), h.format(id, h.peers.Points(id, v.now)))
	}
}

// askOthers updates h.peers, and returns the IDs of all other nodes. A node that gives no valid answer keeps its earlier points.
func (h *History) askOthers(c core.Cluster, now time.Time) (ids []string) {
	ctx, cancel := context.WithTimeout(h.Node.Ctx, historyTimeout)
	defer cancel()
	var asking sync.WaitGroup
	for _, m := range c.Members(core.RootGroup) {
		if m.ID == h.Node.ID {
			continue
		}
		ids = append(ids, m.ID)
		asking.Go(panics.Guard(h.Node.Fatal, func() {
			answer, err := c.Ask(ctx, core.RootGroup, m.ID, []byte{AskHistory})
			if err == nil {
				_ = h.peers.Store(m.ID, answer, now)
			}
		}))
	}
	asking.Wait()
	return ids
}

func (h *History) format(id string, points []history.Point) string {
	b := fmt.Appendf(nil, "id=%s,addr=%s", resp.InfoText(id), resp.InfoText(h.Node.ClientAddr(id)))
	for figure, name := range history.Names() {
		b = fmt.Appendf(b, ",%s=", name)
		for i, p := range points {
			if i > 0 {
				b = append(b, ' ')
			}
			b = strconv.AppendInt(b, p[figure], 10)
		}
	}
	return string(b)
}
