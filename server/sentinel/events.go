package sentinel

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

// checkInterval is how often the publisher looks for members that have joined, failed or returned. It learns of a new leader immediately.
const checkInterval = time.Second

// An event is a message to the subscribers of a channel.
type event struct{ channel, text string }

// A feed carries events to one subscriber.
type feed struct {
	events   chan []event // closed by publisher.closeFeed
	overflow func()       // called if the events channel is full; it must not block
}

// publisher sends events to feeds. It watches the cluster only while there are feeds.
type publisher struct {
	srv *Server

	mu    sync.Mutex
	feeds map[*feed]bool
	stop  context.CancelFunc // stops the goroutine that runs watch
}

// openFeed returns a new feed, which receives all future events.
func (p *publisher) openFeed(overflow func()) *feed {
	f := &feed{events: make(chan []event, maxPendingEvents), overflow: overflow}
	current := p.srv.state()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.feeds) == 0 {
		var ctx context.Context
		ctx, p.stop = context.WithCancel(p.srv.ctx)
		p.srv.running.Go(panics.Guard(p.srv.options.Fatal, func() { p.watch(ctx, current) }))
	}
	p.feeds[f] = true
	return f
}

// closeFeed closes a feed. After the last feed is closed, the publisher stops watching the cluster.
func (p *publisher) closeFeed(f *feed) {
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
	published := publishedState{srv: p.srv}
	published.update(st)
	for {
		select {
		case <-st.Changed:
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		st = p.srv.state()
		events := published.update(st)
		if len(events) > 0 {
			p.publish(ctx, events)
		}
	}
}

func (p *publisher) publish(ctx context.Context, events []event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil { // this call of watch was stopped, so any feeds belong to a later call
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

// publishedState is the cluster as subscribers know it.
type publishedState struct {
	srv    *Server
	master *instance // nil until there is a leader
	term   uint64
	others []instance // replicas and Sentinels
}

// update records a new state, and returns the events that describe the change. An election that is under way causes no events.
func (p *publishedState) update(st *state) (events []event) {
	neverHadMaster := st.leader == leaderLost && p.master == nil
	if st.leader == leaderUnknown || st.leader == leaderElecting || neverHadMaster {
		return nil
	}
	master := p.srv.masterInstance(st)
	if st.leader == leaderKnown && st.group.Term != p.term {
		p.term = st.group.Term
		events = append(events, event{"+new-epoch", strconv.FormatUint(p.term, 10)})
	}
	events = append(events, masterEvents(p.master, master)...)
	others := append(replicaInstances(st), sentinelInstances(st)...)
	for _, current := range others {
		text := fmt.Sprintf("%s @ %s %s %d", current, master.name, master.node.Host, master.port)
		at := slices.IndexFunc(p.others, func(old instance) bool { return old.String() == current.String() })
		if at < 0 {
			events = append(events, event{"+" + current.kind, text})
		}
		if wasDown := at >= 0 && p.others[at].down; current.down != wasDown {
			events = append(events, event{sign(current.down) + "sdown", text})
		}
	}
	p.master = &master
	p.others = others
	return events
}

// masterEvents returns the events for a change of the master. If old is nil, the node does not know which master its subscribers use.
// They then get +switch-master, with the new address as both the old and the new one.
func masterEvents(old *instance, current instance) []event {
	from := current
	if old != nil {
		from = *old
	}
	switch {
	case old == nil || from.node.Addr() != current.node.Addr():
		text := fmt.Sprintf("%s %s %d %s %d", current.name, from.node.Host, from.port, current.node.Host, current.port)
		return []event{{"+switch-master", text}}
	case from.down != current.down:
		return []event{{sign(current.down) + "sdown", current.String()}, {sign(current.down) + "odown", current.String()}}
	}
	return nil
}

// sign returns the first character of an event's name: "+" if a condition begins, and "-" if it ends.
func sign(begins bool) string {
	if begins {
		return "+"
	}
	return "-"
}
