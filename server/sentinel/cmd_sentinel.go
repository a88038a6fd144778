package sentinel

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/topology"
)

// failoverTimeout is how long SENTINEL FAILOVER waits for the leadership transfer.
const failoverTimeout = 10 * time.Second

func sentinelCommands() []*command.Spec {
	const name = "master-name"
	subs := append([]*command.Spec{
		{Name: "ckquorum", Usage: name, Summary: "Check that enough voters answer to elect a leader", Handler: withMaster(checkQuorum)},
		{Name: "failover", Usage: name, Summary: "Transfer the leadership to another voter", Handler: withMaster(failOver)},
		{Name: "get-master-addr-by-name", Usage: name, Summary: "Return the host and the port of the leader", Handler: handler(masterAddr)},
		{Name: "get-primary-addr-by-name", Usage: name, Summary: "Valkey's name for GET-MASTER-ADDR-BY-NAME", Since: "8.0.0",
			Handler: handler(masterAddr)},
		{Name: "master", Usage: name, Summary: "Describe the leader", Handler: withMaster(describeMaster)},
		{Name: "masters", Summary: "Describe the leader, in a list", Handler: handler(listMasters)},
		{Name: "myid", Summary: "Return the ID of this node", Since: "6.2.0", Handler: handler(myID)},
		{Name: "pending-scripts", Summary: "Return an empty list: the node runs no notification scripts",
			Handler: handler(func(c *client, _ [][]byte) { c.out.Array(0) })},
		{Name: "primaries", Summary: "Valkey's name for MASTERS", Since: "8.0.0", Handler: handler(listMasters)},
		{Name: "primary", Usage: name, Summary: "Valkey's name for MASTER", Since: "8.0.0", Handler: withMaster(describeMaster)},
		{Name: "replicas", Usage: name, Summary: "Describe the members that do not lead", Since: "5.0.0", Handler: withMaster(listReplicas)},
		{Name: "sentinels", Usage: name, Summary: "Describe the other members that have a Sentinel port", Handler: withMaster(listSentinels)},
		{Name: "slaves", Usage: name, Summary: "Describe the members that do not lead", Deprecated: "5.0.0",
			ReplacedBy: "`SENTINEL REPLICAS`", Handler: withMaster(listReplicas)},
	}, refusedCommands()...)
	for _, sub := range subs {
		sub.Flags = command.Admin
	}
	return inGroup("server", "2.8.4", []*command.Spec{{Name: "sentinel", Summary: "A container for the commands of Sentinel",
		Sub: append(subs, command.HelpSub("6.2.0", handler(helpCommand)))}})
}

// refusedCommands returns the subcommands that configure or coordinate Redis Sentinels.
func refusedCommands() (specs []*command.Spec) {
	const (
		members  = "this port describes the cluster of this node; RAFT ADD and RAFT REMOVE at the port for clients change its members"
		settings = "the settings are parameters of the node, such as sentinel-master-name and heartbeat-timeout"
	)
	for _, r := range []struct{ name, advice string }{
		{"config", settings},
		{"debug", settings},
		{"flushconfig", "send CONFIG REWRITE to the port for clients"},
		{"info-cache", "send INFO to each node"},
		{"is-master-down-by-addr", "the nodes elect their leader themselves; switch Redis Sentinel off"},
		{"monitor", members},
		{"remove", members},
		{"reset", members},
		{"set", settings},
		{"simulate-failure", "stop a node, or use SENTINEL FAILOVER"},
	} {
		specs = append(specs, &command.Spec{Name: r.name, Usage: "[arg [arg ...]]", Summary: "Not supported: " + r.advice,
			Handler: refuseWith("ERR SENTINEL " + strings.ToUpper(r.name) + " is not supported: " + r.advice)})
	}
	return specs
}

// freshState is like stateAfterElection, but first finds out which members are down.
func (s *Server) freshState() *state {
	s.node.Refresh()
	return s.stateAfterElection()
}

// withMaster returns the handler of a subcommand whose argument is the name of the master. The handler calls f, unless the name is wrong or
// the node knows no master. In those cases it replies with an error.
func withMaster(f func(c *client, st *state)) handler {
	return func(c *client, args [][]byte) {
		if string(args[2]) != c.srv.options.MasterName {
			c.out.Error(errNoSuchMaster)
			return
		}
		st := c.srv.freshState()
		if st.leader == leaderUnknown {
			c.out.Error(errNoLeader)
			return
		}
		f(c, st)
	}
}

// masterAddr replies with the address of the leader. If the node does not know a leader, it replies with null, and clients ask the next
// Sentinel.
func masterAddr(c *client, args [][]byte) {
	if string(args[2]) == c.srv.options.MasterName {
		st := c.srv.stateAfterElection()
		if st.leader == leaderKnown && !c.steerToFollower(st) {
			c.out.Array(2)
			c.out.Text(st.master.Host)
			c.out.Text(strconv.Itoa(st.master.Port))
			return
		}
	}
	c.out.NullArray()
}

// masters returns a list with the one master, or an empty list if st has no master.
func (s *Server) masters(st *state) []instance {
	if st.leader == leaderUnknown {
		return nil
	}
	return []instance{s.masterInstance(st)}
}

func listMasters(c *client, _ [][]byte) {
	st := c.srv.freshState()
	c.srv.writeInstances(&c.out, st, c.srv.masters(st))
}

func describeMaster(c *client, st *state) { c.srv.writeInstance(&c.out, st, c.srv.masterInstance(st)) }
func listReplicas(c *client, st *state)   { c.srv.writeInstances(&c.out, st, replicaInstances(st)) }
func listSentinels(c *client, st *state)  { c.srv.writeInstances(&c.out, st, sentinelInstances(st)) }

func myID(c *client, _ [][]byte) {
	id := c.srv.node.View().Map.Self
	if id == "" {
		c.out.Error(errStarting)
		return
	}
	c.out.Text(topology.Node{ID: id}.Name())
}

func checkQuorum(c *client, st *state) {
	usable := len(st.usableVoters())
	if usable < st.quorum() {
		c.out.Error(fmt.Sprintf(errNoQuorum, usable))
		return
	}
	c.out.Status(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", usable))
}

// failOver transfers the leadership to another voter: of those that are not down, the one that has applied the most entries.
func failOver(c *client, st *state) {
	candidates := slices.DeleteFunc(st.usableVoters(), func(n topology.Node) bool { return n.ID == st.master.ID })
	access := c.access()
	switch {
	case access.Password != "" && !c.sentPassword:
		c.out.Error(errNoAuth)
		return
	case c.user != nil && !c.user.MayFailOver():
		c.out.Error(errFailoverUser)
		return
	case c.user == nil && !access.MayFailOver:
		c.out.Error(errFailoverDenied)
		return
	case st.leader != leaderKnown:
		c.out.Error(errNoLeader)
		return
	case len(candidates) == 0:
		c.out.Error(errNoGoodReplica)
		return
	}
	next := slices.MaxFunc(candidates, func(a, b topology.Node) int { return cmp.Compare(a.Applied, b.Applied) })
	c.srv.options.Log.Info("a client has sent SENTINEL FAILOVER", "client", c.socket.RemoteAddr().String(), "to", next.Addr())
	ctx, cancel := context.WithTimeout(c.ctx, failoverTimeout)
	defer cancel()
	if err := c.srv.node.Transfer(ctx, st.group.Term, next.ID); err != nil {
		c.out.Error(errFailoverFailed + err.Error())
		return
	}
	c.out.Status("OK")
}
