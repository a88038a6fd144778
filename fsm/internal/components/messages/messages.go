// Package messages passes the messages of PUBLISH and SPUBLISH, and keyspace events, to a node's subscribers.
//
// A message changes no key. It goes through the log so that it reaches the subscribers of every node, and so that a node delivers it only
// after applying the writes that precede it. Subscriptions belong to a node, and package server keeps them. Only their numbers are
// replicated (census.go).
package messages

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// ParamEvents is the parameter that chooses which keyspace events are published.
const ParamEvents = "notify-keyspace-events"

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:       "messages",
		Commands:   func() []*command.Spec { return slices.Concat(pubsubCommands(), passedOnCommands(), censusCommands()) },
		Parameters: parameters,
		Section:    section(),
		Attach: func(m *machine.Machine) machine.Instance {
			ms := &Messages{machine: m}
			ms.held.messages = ms
			return ms
		},
	}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: ParamEvents, Check: checkEvents, Flags: parameter.OwnFirst, Level: call.LevelFailover, Usage: "letters",
			EarlierCheck: checkEarlierEvents, CheckLevel: call.LevelRedis8,
			Help: "keyspace events that are published to subscribers, in Redis' letters: K and E for the channels, " +
				"and classes such as A for nearly all events; empty for no events"},
	}
}

// Publication is a message of PUBLISH or SPUBLISH. Its byte slices are valid only during the call that receives it.
type Publication struct {
	Channel, Message []byte
	Shard            bool // from SPUBLISH, whose channels have their own subscribers and no patterns
	Event            bool // a keyspace event
	// From and Index name the data group and the entry in which the message was published, if group 0 is only passing it on. Otherwise
	// the machine leaves them 0, and the node sets them before it delivers the message.
	From    int
	Index   uint64
	Counted bool // the number of receivers is needed, for a reply
	// Readers is left at its zero value by the machine. A node sets it for a keyspace event; see Messages.EventReaders.
	Readers Readers
	// Causes is left empty by the machine. A node sets it to the entries of other groups whose messages come first.
	Causes string
}

// Messages is the component's instance.
type Messages struct {
	machine        *machine.Machine
	deliver        func(p Publication) int
	chooseObserver func(value string, ok bool) machine.Observer
	silentUpTo     uint64 // see TellAfter

	observer machine.Observer // the result of chooseObserver
	audience Audience
	held     held
	kept     *Counts // see KeepCounts

	gathering    *gathering // nil except during Gather
	eventReaders Readers
}

// Of returns m's Messages component.
func Of(m *machine.Machine) *Messages { return machine.Find[*Messages](m) }

// Hooks implements machine.Instance.
func (ms *Messages) Hooks() machine.Hooks { return machine.Hooks{ParametersChanged: ms.updateObserver} }

// Deliver sets the function that passes publications to this node's subscribers; nil for none. That function is called under the machine's
// lock, in log order. If the publication is Counted, the function returns how many clients on all nodes receive it.
func (ms *Messages) Deliver(deliver func(p Publication) (receivers int)) {
	ms.machine.Lock()
	defer ms.machine.Unlock()
	ms.deliver = deliver
}

// An Audience stands in for the subscribers while the messages of a script or transaction are held back, because it may still be rolled
// back. Its functions are called under the machine's lock, and may be nil.
type Audience struct {
	// Count returns how many clients on all nodes would receive a message.
	Count func(p Publication) (receivers int)

	// Disconnect is called if there were too many messages to hold, so that the subscribers have missed them.
	Disconnect func()
}

// SetAudience sets the Audience.
func (ms *Messages) SetAudience(a Audience) {
	ms.machine.Lock()
	defer ms.machine.Unlock()
	ms.audience = a
}

// Observe sets the function that chooses the observer of keyspace events. choose gets the cluster's value of notify-keyspace-events, and
// returns nil if no events are wanted. ok is false if the cluster has no value, in which case each node uses its own. The function is
// called under the machine's lock: now, and whenever the cluster's value may have changed. The next event is reported to the new observer.
func (ms *Messages) Observe(choose func(value string, ok bool) machine.Observer) {
	ms.machine.Lock()
	defer ms.machine.Unlock()
	ms.chooseObserver = choose
	ms.updateObserver()
}

func (ms *Messages) updateObserver() {
	ms.observer = nil
	if ms.chooseObserver != nil {
		ms.observer = ms.chooseObserver(ms.machine.State().Settings.Lookup(ParamEvents))
	}
	ms.setObserver()
}

// setObserver makes the machine report keyspace events if they are observed or gathered.
func (ms *Messages) setObserver() {
	if ms.observer == nil && (ms.gathering == nil || !ms.gathering.events) {
		ms.machine.SetObserver(nil)
	} else {
		ms.machine.SetObserver(ms.observe)
	}
}

// observe is the machine's observer.
func (ms *Messages) observe(class call.EventClass, event string, db int, key []byte) {
	ms.GatherEvent(class, event, db, key)
	switch {
	case ms.observer == nil || ms.silent():
	case ms.machine.InSavepoint():
		ms.held.add(eventRecord(class, event, db, key))
	case ms.gathers(class):
		ms.publishRecord(eventRecord(class, event, db, key), ClusteredReaders)
	default:
		ms.observer(class, event, db, key)
	}
}

// TellAfter suppresses the publications and keyspace events of the entries up to and including index. Those entries were already in the log
// when the node started, before anybody could subscribe.
func (ms *Messages) TellAfter(index uint64) {
	ms.machine.Lock()
	defer ms.machine.Unlock()
	ms.silentUpTo = index
}

// silent reports whether TellAfter suppresses the messages of the current entry.
func (ms *Messages) silent() bool { return ms.machine.State().Index <= ms.silentUpTo }

// announce passes a publication to this node's subscribers, now or later. If p.Counted is set, it returns how many clients receive it.
func (ms *Messages) announce(p Publication) (receivers int) {
	switch {
	case ms.gathering != nil:
		ms.gathering.add(messageRecord(p))
	case ms.deliver == nil || ms.silent():
		return 0
	case ms.machine.InSavepoint():
		ms.held.add(messageRecord(p))
	default:
		return ms.deliver(p)
	}
	if p.Counted && ms.audience.Count != nil {
		return ms.audience.Count(p)
	}
	return 0
}
