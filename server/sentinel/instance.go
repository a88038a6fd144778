package sentinel

import (
	"fmt"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/topology"
)

// The kinds of instances, as they are spelled in the flags field and in events.
const (
	kindMaster   = "master"
	kindReplica  = "slave"
	kindSentinel = "sentinel"
)

// An instance is a member in one of its roles: as master, replica or Sentinel.
type instance struct {
	kind, name string
	node       topology.Node
	port       int
	down       bool
}

func (s *Server) masterInstance(st *state) instance {
	return instance{kindMaster, s.options.MasterName, st.master, st.master.Port, st.leader == leaderLost}
}

func replicaInstances(st *state) (list []instance) {
	for _, n := range st.replicas() {
		list = append(list, instance{kindReplica, n.Addr(), n, n.Port, st.replicaDown(n)})
	}
	return list
}

func sentinelInstances(st *state) (list []instance) {
	for _, n := range st.sentinels() {
		list = append(list, instance{kindSentinel, n.Name(), n, n.SentinelPort, n.Down})
	}
	return list
}

// String returns the description of the instance that is used in the text of events.
func (i instance) String() string {
	return fmt.Sprintf("%s %s %s %d", i.kind, i.name, i.node.Host, i.port)
}

func (i instance) flags() string {
	switch {
	case !i.down:
		return i.kind
	case i.kind == kindMaster:
		return "s_down,o_down,master,disconnected"
	}
	return "s_down," + i.kind + ",disconnected"
}

// fields describes an instance: alternating names and values, in the order of Redis Sentinel 7.0.
type fields []string

func (f *fields) text(name, value string)            { *f = append(*f, name, value) }
func (f *fields) number(name string, value int)      { f.text(name, strconv.Itoa(value)) }
func (f *fields) unsigned(name string, value uint64) { f.text(name, strconv.FormatUint(value, 10)) }
func (f *fields) ms(name string, d time.Duration) {
	f.text(name, strconv.FormatInt(max(0, d.Milliseconds()), 10))
}

// writeInstances writes a list of instances.
func (s *Server) writeInstances(out reply.Sink, st *state, list []instance) {
	out.Array(len(list))
	for _, i := range list {
		s.writeInstance(out, st, i)
	}
}

// writeInstance writes the fields of an instance as a map.
func (s *Server) writeInstance(out reply.Sink, st *state, i instance) {
	age := i.node.Age // time since the node last answered
	if i.kind == kindMaster {
		age = st.Silence
	}
	f := s.commonFields(i, age)
	switch i.kind {
	case kindMaster:
		f.addRole(i, age)
		f.addMaster(st)
	case kindReplica:
		f.addRole(i, age)
		f.addReplica(st, i)
	case kindSentinel:
		f.ms("last-hello-message", age)
		f.text("voted-leader", "?")
		f.number("voted-leader-epoch", 0)
	}
	out.Map(len(f) / 2)
	for _, text := range f {
		out.Text(text)
	}
}

func (s *Server) commonFields(i instance, age time.Duration) (f fields) {
	f.text("name", i.name)
	f.text("ip", i.node.Host)
	f.number("port", i.port)
	f.text("runid", i.node.Name())
	f.text("flags", i.flags())
	f.number("link-pending-commands", 0)
	f.number("link-refcount", 1)
	f.number("last-ping-sent", 0)
	f.ms("last-ok-ping-reply", age)
	f.ms("last-ping-reply", age)
	if i.down {
		f.ms("s-down-time", age-s.options.DownAfter)
	}
	if i.down && i.kind == kindMaster {
		f.ms("o-down-time", age-s.options.ElectionTime)
	}
	f.ms("down-after-milliseconds", s.options.DownAfter)
	return f
}

func (f *fields) addRole(i instance, age time.Duration) {
	f.ms("info-refresh", age)
	f.text("role-reported", i.kind)
	f.ms("role-reported-time", age)
}

func (f *fields) addMaster(st *state) {
	f.unsigned("config-epoch", st.group.Term)
	f.number("num-slaves", len(st.replicas()))
	f.number("num-other-sentinels", len(st.sentinels()))
	f.number("quorum", st.quorum())
	f.ms("failover-timeout", failoverTimeout)
	f.number("parallel-syncs", max(1, len(st.replicas()))) // all replicas follow a new leader immediately
}

func (f *fields) addReplica(st *state, i instance) {
	status, downFor := "ok", time.Duration(0)
	if i.down {
		status = "err"
		downFor = max(st.Silence, i.node.Age)
	}
	priority := 0 // for Sentinel, 0 means that the replica never becomes the master
	if i.node.Voter {
		priority = 100
	}
	f.ms("master-link-down-time", downFor)
	f.text("master-link-status", status)
	f.text("master-host", st.master.Host)
	f.number("master-port", st.master.Port)
	f.number("slave-priority", priority)
	f.unsigned("slave-repl-offset", i.node.Applied)
	f.number("replica-announced", 1)
}
