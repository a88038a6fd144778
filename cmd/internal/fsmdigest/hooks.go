package main

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// hooks records the calls that a machine makes to its node. It implements fsm.Tracker, fsm.ReadMemory and changefeed.Sink.
type hooks struct{ node *node }

// install sets the hooks of the node's machine. It leaves some out at random, because the machine takes different code paths without them.
func (h hooks) install() {
	n, m := h.node, h.node.machine
	fsm.ChangeFeedOf(m).SetSink(h)
	m.OnReplication(func(from fsm.ReplicationPosition, data []byte) { n.record(topicReplicas, "stream", from, data) })
	m.OnLeftOut(func(version int, what fsm.LeftOut) { h.called("left-out", version, what) })
	m.OnOwnership(func(o *fsm.Ownership) { h.called("ownership", o.Encode()) })
	m.OnClusterMap(func(cm *clustermap.Map) { h.called("cluster-map", cm.Encode()) })
	m.OnShared(func() { h.called("shared", m.SharedVersion(), m.ScriptFlushes()) })
	m.OnAway(func() { h.called("away") })
	m.OnUnawaited(func(o logitem.Origin) { h.called("unawaited", encodeOrigin(&o)) })
	m.Restored(func() { h.called("restored") })
	m.ObserveAccess(h.accessChanged)
	m.LimitReadMemory(h)
	m.SetSpareMemory(1 << n.IntN(30))
	m.TellAfter(n.index + n.Uint64N(10))

	for _, optional := range []func(){
		func() { m.Track(h) },
		func() { m.Observe(h.chooseObserver) },
		func() { m.Deliver(h.deliver) },
		func() { m.ServeScripts(h.scriptHooks()) },
		h.installClock,
	} {
		if !n.oneIn(6) {
			optional()
		}
	}
}

func (h hooks) called(label string, values ...any) { h.node.record(topicCalls, label, values...) }

// installClock gives the machine a clock that advances whenever it is read.
func (h hooks) installClock() {
	var ns int64
	now := func() int64 {
		ns += 1000
		return ns
	}
	h.node.machine.Time(now, func(name string, took int64) { h.called("timed", name, took) })
}

func (h hooks) chooseObserver(value string, ok bool) fsm.Observer {
	filter, err := fsm.ParseEvents(value)
	h.called("choose-observer", value, ok, filter.String(), filter.Has(fsm.EventExpired), err)
	if ok && value == "" {
		return nil
	}
	return func(class fsm.EventClass, event string, db int, key []byte) {
		h.called("event", int(class), event, db, key)
	}
}

func (h hooks) deliver(p fsm.Publication) (receivers int) {
	h.called("publication", p.Channel, p.Message, p.Shard, p.Event, p.From, p.Index, p.Counted, h.node.machine.Applying())
	return len(p.Message) % 3
}

func (h hooks) accessChanged(earlier, now *fsm.Access) {
	h.called("access", earlier.Index, now.Index, now.Users.Text(h.node.table))
}

func (h hooks) scriptHooks() fsm.ScriptHooks {
	return fsm.ScriptHooks{
		Log:      func(level int, text string) { h.called("script-log", level, text) },
		Began:    func(function bool, args [][]byte) { h.called("script-began", function, args) },
		Ended:    func() { h.called("script-ended") },
		Repeated: func(text string) { h.called("script-repeated", text) },
		Called: func(spec *command.Spec, rejected bool, failed string) {
			h.called("script-called", nameOf(spec), rejected, failed)
		},
		Executed: func(spec *command.Spec, db int, args [][]byte) {
			h.called("script-executed", nameOf(spec), db, args)
		},
		Denied: func(user string, d acl.Decision, spec *command.Spec, args [][]byte) {
			h.called("script-denied", user, d, nameOf(spec), args)
		},
	}
}

func (h hooks) Changed(author *logitem.Origin, key []byte) {
	h.called("tracker-changed", encodeOrigin(author), key)
}

func (h hooks) Flushed(author *logitem.Origin) { h.called("tracker-flushed", encodeOrigin(author)) }

func (h hooks) Read(author *logitem.Origin, spec *command.Spec, args [][]byte) {
	h.called("tracker-read", encodeOrigin(author), nameOf(spec), args)
}

func (h hooks) Applied() { h.called("tracker-applied") }

func (h hooks) Reserve(bytes, allocated int64) bool {
	h.called("reserve", bytes, allocated)
	return bytes < 3<<20
}

func (h hooks) Unreserve(bytes int64) { h.called("unreserve", bytes) }

func (h hooks) Append(segment, offset uint64, frames []byte) {
	h.node.record(topicFeed, "frames", segment, offset, frames)
}

func (h hooks) Publish(head changefeed.Head) { h.node.record(topicFeed, "head", head) }

func (h hooks) SkipFrom(offset uint64) { h.node.record(topicFeed, "skip", offset) }

func (h hooks) Sync() { h.node.record(topicFeed, "sync") }

// encodeOrigin returns the encoding of o, or nil if o is nil.
func encodeOrigin(o *logitem.Origin) []byte {
	if o == nil {
		return nil
	}
	return o.Append(nil)
}

// nameOf returns the full name of a command, or "" if spec is nil.
func nameOf(spec *command.Spec) string {
	if spec == nil {
		return ""
	}
	return spec.FullName()
}
