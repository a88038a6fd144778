package session

import (
	"maps"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/pubsub"
)

// A span is the first and the last of some commands of a transaction, as positions from 1. The zero span has no commands.
type span struct{ first, last int }

func (a span) with(b span) span {
	switch {
	case a == span{}:
		return b
	case b == span{}:
		return a
	}
	return span{min(a.first, b.first), max(a.last, b.last)}
}

// hasBefore reports whether one of the commands precedes a position.
func (a span) hasBefore(position int) bool { return a.first != 0 && a.first < position }

// publishers says where a transaction may publish.
type publishers struct {
	channels map[string]span // PUBLISH and SPUBLISH, by channel
	scripts  span            // they may publish to any channel
	events   span            // the writes, if keyspace events are on
	all      span            // all of the above
	budget   int             // how many more bytes of patterns may be compared
}

// patternBudget limits the time for comparing the patterns of a transaction with its channels to some tens of milliseconds.
const patternBudget = 10_000_000

func (s *session) publishersOf(queue []queued) *publishers {
	p := &publishers{channels: map[string]span{}, budget: patternBudget}
	hasEvents := s.keyspaceEvents() != ""
	for i := range queue {
		q, here := &queue[i], span{i + 1, i + 1}
		switch {
		case !q.onData() || !q.Writes():
			continue
		case q.Route == commands.AsScript:
			p.scripts = p.scripts.with(here)
		case q.Spec.Is(command.PubSub):
			p.channels[string(q.args[1])] = p.channels[string(q.args[1])].with(here)
		case hasEvents:
			p.events = p.events.with(here)
		default:
			continue
		}
		p.all = p.all.with(here)
	}
	return p
}

// reaching returns the commands whose messages may reach a subscription.
func (p *publishers) reaching(kind pubsub.Kind, name string) span {
	found := p.scripts
	if mayMatchEvent(kind, name, "") {
		found = found.with(p.events)
	}
	if kind != pubsub.Pattern {
		return found.with(p.channels[name])
	}
	for channel, at := range p.channels {
		matches, cost := glob.MatchWithin([]byte(name), []byte(channel), p.budget)
		p.budget -= cost + 1
		if p.budget <= 0 {
			return p.all
		}
		if matches {
			found = found.with(at)
		}
	}
	return found
}

// A plannedSubscription is a subscription that EXEC reserves.
type plannedSubscription struct {
	kind     pubsub.Kind
	name     string
	isHidden bool // it covers none of the commands on data; see pubsub.Hub.ReserveHidden
}

// planSubscriptions sets t.reserved. It returns an error text if a subscription would have to begin or end between two commands on data: it
// can only cover all of them, or none.
func (s *session) planSubscriptions(t *transaction) (problem string) {
	queue := t.queue
	changesSubscriptions := func(q queued) bool { return s.hooksOf(&q).subscribes != nil || s.hooksOf(&q).unsubscribes != nil }
	if !slices.ContainsFunc(queue, changesSubscriptions) {
		return ""
	}
	plan := subscriptionPlan{publishers: s.publishersOf(queue), queue: queue}
	for kind := range pubsub.Kinds {
		plan.active[kind] = map[string]bool{}
		for _, name := range s.subs.subscriber.Names(kind) {
			plan.active[kind][name] = true
		}
	}
	for i := 0; i < len(queue) && problem == ""; i++ {
		switch q, hooks := &queue[i], s.hooksOf(&queue[i]); {
		case q.refused != "":
		case hooks.subscribes != nil:
			problem = plan.subscribe(i+1, *hooks.subscribes)
		case hooks.unsubscribes != nil:
			problem = plan.unsubscribe(i+1, *hooks.unsubscribes)
		case q.Route == commands.OnSession && q.Spec.Is(command.PubSub):
			plan.counted = true
		}
	}
	if problem == "" && plan.getsOwn && !s.out.RESP3() && !plan.endsSubscribed() {
		return errs.UnsubscribedMessages
	}
	t.reserved = plan.reserved
	for _, made := range plan.made {
		if plan.active[made.kind][made.name] {
			t.reserved = append(t.reserved, made)
		}
	}
	return problem
}

// A subscriptionPlan follows the subscriptions of a client through a transaction.
type subscriptionPlan struct {
	*publishers
	queue   []queued
	active  [pubsub.Kinds]map[string]bool
	counted bool // a command so far counts subscribers, and must not count the reservations of later ones
	getsOwn bool // a command on data may publish to a subscription that the transaction makes

	reserved []plannedSubscription // the subscriptions that cover the commands on data
	made     []plannedSubscription // all subscriptions so far, as hidden ones
}

func (p *subscriptionPlan) subscribe(position int, kind pubsub.Kind) (problem string) {
	q := &p.queue[position-1]
	for _, arg := range q.args[1:] {
		name := string(arg)
		if p.active[kind][name] {
			continue
		}
		p.active[kind][name] = true
		p.made = append(p.made, plannedSubscription{kind: kind, name: name, isHidden: true})
		reaching := p.reaching(kind, name)
		p.getsOwn = p.getsOwn || reaching.last > position
		switch {
		case !reaching.hasBefore(position) && !p.counted:
			p.reserved = append(p.reserved, plannedSubscription{kind: kind, name: name})
		case reaching.last > position:
			return p.outOfOrder(position, reaching)
		}
	}
	return ""
}

func (p *subscriptionPlan) unsubscribe(position int, kind pubsub.Kind) (problem string) {
	args := p.queue[position-1].args[1:]
	var names []string
	for _, arg := range args {
		names = append(names, string(arg))
	}
	if len(args) == 0 {
		names = slices.Collect(maps.Keys(p.active[kind]))
	}
	for _, name := range names {
		if !p.active[kind][name] {
			continue
		}
		delete(p.active[kind], name)
		if reaching := p.reaching(kind, name); reaching.last > position {
			return p.outOfOrder(position, reaching)
		}
	}
	return ""
}

func (p *subscriptionPlan) outOfOrder(position int, reaching span) string {
	return errs.OutOfOrder(p.queue[position-1].Name, p.queue[reaching.last-1].Name)
}

// endsSubscribed reports whether the client has a subscription after the commands so far.
func (p *subscriptionPlan) endsSubscribed() bool {
	return slices.ContainsFunc(p.active[:], func(names map[string]bool) bool { return len(names) > 0 })
}

// dropStrayMessages is called after a transaction. If that has both begun and ended all subscriptions of a RESP2 client, it drops what others
// have published meanwhile. Those messages do not belong inside the transaction, and the client would take them for its next replies.
func (s *session) dropStrayMessages(t *transaction) {
	expectsMessages := s.out.RESP3() || s.isListening() || s.replyMode.silent
	subscribes := func(q queued) bool { return s.hooksOf(&q).subscribes != nil }
	if s.outbox.Size() > 0 && !expectsMessages && slices.ContainsFunc(t.queue, subscribes) {
		s.outbox.Take()
	}
}
