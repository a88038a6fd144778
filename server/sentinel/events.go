package sentinel

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"
)

// checkInterval is how often the publisher looks for members that have joined, failed or returned. It learns of a new leader at once.
const checkInterval = time.Second

// An event is a message to the subscribers of a channel.
type event struct{ channel, text string }

// A feed carries events to one subscriber.
type feed struct {
	events   chan []event // closed by publisher.leave
	overflow func()       // is called if events is full; it must not wait
}

// publisher sends events to feeds. It watches the cluster only while there are feeds.
type publisher struct {
	srv *Server

	mu    sync.Mutex
	feeds map[*feed]bool
	stop  context.CancelFunc // ends watch
}

// join returns a feed with all events from now on.
func (p *publisher) join(overflow func()) *feed {
	f := &feed{events: make(chan []event, maxPendingEvents), overflow: overflow}
	now := p.srv.state()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.feeds) == 0 {
		var ctx context.Context
		ctx, p.stop = context.WithCancel(p.srv.ctx)
		p.srv.running.Go(func() { p.watch(ctx, now) })
	}
	p.feeds[f] = true
	return f
}

// leave ends a feed.
func (p *publisher) leave(f *feed) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.feeds, f)
	close(f.events)
	if len(p.feeds) == 0 {
		p.stop()
	}
}

// watch publishes the changes since the state st, until ctx ends.
func (p *publisher) watch(ctx context.Context, st *state) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	told := announced{srv: p.srv}
	told.update(st)
	for {
		select {
		case <-st.Changed:
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		st = p.srv.state()
		if events := told.update(st); len(events) > 0 {
			p.publish(ctx, events)
		}
	}
}

func (p *publisher) publish(ctx context.Context, events []event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil { // the feeds belong to a later call of watch
		return
	}
	for f := range p.feeds {
		select {
		case f.events <- events:
		default:
			f.overflow()
		}
	}
}

// announced is the cluster as subscribers know it.
type announced struct {
	srv    *Server
	master *instance // nil until there is a leader
	term   uint64
	others []instance // replicas and Sentinels
}

// update returns the events that lead to a new state. An election that is under way causes none.
func (a *announced) update(st *state) (events []event) {
	if st.leader != leaderKnown && (st.leader != leaderLost || a.master == nil) {
		return nil
	}
	master := a.srv.masterInstance(st)
	if st.leader == leaderKnown && st.group.Term != a.term {
		a.term = st.group.Term
		events = append(events, event{"+new-epoch", strconv.FormatUint(a.term, 10)})
	}
	events = append(events, masterEvents(a.master, master)...)
	others := append(replicaInstances(st), sentinelInstances(st)...)
	for _, now := range others {
		text := fmt.Sprintf("%s @ %s %s %d", now, master.name, master.node.Host, master.port)
		at := slices.IndexFunc(a.others, func(old instance) bool { return old.String() == now.String() })
		if at < 0 {
			events = append(events, event{"+" + now.kind, text})
		}
		if wasDown := at >= 0 && a.others[at].down; now.down != wasDown {
			events = append(events, event{sign(now.down) + "sdown", text})
		}
	}
	a.master, a.others = &master, others
	return events
}

// masterEvents returns the events for a change of the master. If old is nil, subscribers may know any master, so they get +switch-master
// with the new address twice.
func masterEvents(old *instance, now instance) []event {
	from := now
	if old != nil {
		from = *old
	}
	switch {
	case old == nil || from.node.Addr() != now.node.Addr():
		return []event{{"+switch-master", fmt.Sprintf("%s %s %d %s %d", now.name, from.node.Host, from.port, now.node.Host, now.port)}}
	case from.down != now.down:
		return []event{{sign(now.down) + "sdown", now.String()}, {sign(now.down) + "odown", now.String()}}
	}
	return nil
}

// sign returns the first character of an event: "+" if a condition begins, and "-" if it ends.
func sign(begins bool) string {
	if begins {
		return "+"
	}
	return "-"
}
