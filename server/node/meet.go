package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/internal/credentials"
	"github.com/redraftdb/redraft/server/node/internal/joining"
	"github.com/redraftdb/redraft/server/node/internal/setup"
	"github.com/redraftdb/redraft/server/resp/client"
)

// This file implements CLUSTER MEET. One of the two nodes must be the only member of an empty cluster. That node discards its cluster, and
// joins the other. It does so without starting a new process, so that its clients stay connected (server.Handover).

// handoverTimeout is how long clients stay connected to a node that has not managed to join. The node itself keeps trying.
const handoverTimeout = 30 * time.Second

// A meeting is the error with which a node stops in order to join another cluster in the same process. It carries what the next start
// needs.
type meeting struct {
	addr, clusterAddr string   // a member's client address and cluster address
	failed            bool     // the node did not discard its cluster after all, and starts without joining
	users             []string // this node's users, as in ACL LIST, if the other cluster has the same ones

	mu       sync.Mutex
	handover *server.Handover // nil once the take method has returned it
}

func (m *meeting) Error() string {
	return "after CLUSTER MEET this node joins the cluster of " + m.addr
}

// AtOnce marks the restart as planned, so that logEnd does not log it as an error.
func (*meeting) AtOnce() bool { return true }

// take returns the handover to the first caller, and nil to the others.
func (m *meeting) take() (h *server.Handover) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h = m.handover
	m.handover = nil
	return h
}

// disconnect closes the connections of the clients that are waiting for the node to join. A nil meeting has none.
func (m *meeting) disconnect() {
	if m == nil {
		return
	}
	if h := m.take(); h != nil {
		h.Close()
	}
}

// findMember returns a function for cluster.Options.Join. After CLUSTER MEET, that function returns the address that MEET verified until
// the node is ready, so that joining needs no password. In all other cases it calls find.
func (in *instance) findMember(find joining.Func) joining.Func {
	m := in.meeting
	if m == nil || m.failed {
		return find
	}
	return func(ctx context.Context, ask cluster.AskFunc) (string, error) {
		if in.ready.Load() {
			return find(ctx, ask)
		}
		return m.clusterAddr, nil
	}
}

// handOver keeps the clients of the closed server if the node is stopping in order to join another cluster. cause says why it is stopping.
func (in *instance) handOver(cause error) {
	var request *shutdownRequest
	if errors.As(cause, &request) && request.meeting != nil {
		request.meeting.handover = in.server.Handover()
	}
}

// resume marks the instance as ready, and hands any clients kept from the previous start to the server, which must be ready.
func (in *instance) resume() {
	in.ready.Store(true)
	if m := in.meeting; m != nil {
		if m.failed {
			in.log.Warn("CLUSTER MEET has failed, because this node has got data or another member meanwhile", "other", m.addr)
		}
		if h := m.take(); h != nil {
			in.server.Resume(h)
		}
	}
}

var errNeitherEmpty = errors.New("both nodes have data or other members, and two clusters cannot be merged")

// meet carries out CLUSTER MEET with the node at addr. If this node is to join the other cluster, meet returns a function, leave, that
// stops this instance. Otherwise it invites the other node to join this cluster, unless that node is already a member. It implements
// server.Options.Meet.
func (in *instance) meet(ctx context.Context, addr, clusterAddr string) (leave func(), err error) {
	peer, err := in.dialPeer(ctx, addr, clusterAddr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = peer.Close() }()
	status, err := in.askStatus(ctx, peer)
	if err != nil {
		return nil, err
	}
	otherID, _ := client.Field(status, "cluster_id").(string)
	if otherID == in.node.ClusterID() {
		return nil, nil
	}
	if !isAlone(in.node) || in.machine.Source().Following() {
		return nil, in.invite(peer, otherID)
	}
	m := &meeting{addr: addr, clusterAddr: clusterAddr, users: in.sharedUsers(peer)}
	if err := in.dropCopiedFunctions(ctx, peer, m); err != nil {
		return nil, err
	}
	lost := in.lostBy(m)
	if len(lost) == 0 {
		leave = func() { in.end(&shutdownRequest{why: "a client sent CLUSTER MEET", now: true, meeting: m}) }
		return leave, in.checkOwnPassword(peer)
	}
	err = in.invite(peer, otherID)
	if errors.Is(err, errNeitherEmpty) && len(contentsOf(in.machine, false)) == 0 {
		return nil, fmt.Errorf("the nodes have different users, so %w", err)
	}
	return nil, err
}

// askStatus authenticates with peer, and returns its reply to RAFT STATUS. If peer rejects this node's masterauth or requirepass, askStatus
// uses the login of the client that sent MEET, because a node with an aclfile may not know any password.
func (in *instance) askStatus(ctx context.Context, peer *client.Conn) (status any, err error) {
	clusterPassword, _ := in.machine.Setting(fsm.ParamRequirePass)
	err = peer.Auth(cmp.Or(in.options.Config.Get("masterauth"), clusterPassword))
	if err == nil {
		status, err = peer.Do("RAFT", "STATUS")
	}
	login := credentials.FromContext(ctx)
	if login.User == "" || !errors.As(err, new(client.Error)) {
		return status, err
	}
	if _, err := peer.Do("AUTH", login.User, login.Password); err != nil {
		return nil, err
	}
	return peer.Do("RAFT", "STATUS")
}

// sharedUsers returns the users of this node if peer shows that it has the same users, and nil otherwise.
func (in *instance) sharedUsers(peer *client.Conn) []string {
	ours := server.ListUsers(in.server)
	answer, err := peer.Do("ACL", "LIST")
	theirs, _ := answer.([]any)
	if err != nil || !slices.EqualFunc(ours, theirs, func(a string, b any) bool { return a == b }) {
		return nil
	}
	return ours
}

// lostBy returns what the node would lose by discarding its cluster, as contentsOf does. m is nil except during CLUSTER MEET. Users that
// the other cluster also has do not count as lost.
func (in *instance) lostBy(m *meeting) []string {
	losesUsers := m == nil || !slices.Equal(m.users, server.ListUsers(in.server))
	return contentsOf(in.machine, losesUsers)
}

// dialPeer connects to another node as a client. That node first has to prove that it knows the cluster secret, because this node is going
// to send it passwords.
func (in *instance) dialPeer(ctx context.Context, addr, clusterAddr string) (*client.Conn, error) {
	probe, cancel := context.WithTimeout(ctx, joining.Timeout)
	defer cancel()
	announced, err := in.node.Probe(probe, clusterAddr)
	_, port, _ := net.SplitHostPort(addr)
	switch {
	case errors.Is(err, link.ErrRemote):
		return nil, joining.ErrNoClusterYet
	case err != nil:
		return nil, fmt.Errorf("cluster port %s: %w", clusterAddr, err)
	case !strings.HasSuffix(announced, ":"+port):
		return nil, fmt.Errorf("the node with the cluster port %s has the address %s", clusterAddr, announced)
	case setup.IsRemote(addr) && setup.OnLoopback(in.options.Addresses.Advertise):
		return nil, errors.New("other machines cannot reach this node: " + in.options.HowToSet("bind", "0.0.0.0"))
	}
	peer, err := client.Dial(ctx, in.options.Network, addr, in.server.JoinTLS())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = peer.Close() })
	return peer, nil
}

// checkOwnPassword returns an error if this node was started with a requirepass that the cluster of peer does not have. The node would exit
// after joining; see startPassword.check.
func (in *instance) checkOwnPassword(peer *client.Conn) error {
	c := in.options.Config
	if !c.Given(fsm.ParamRequirePass) {
		return nil
	}
	answer, err := peer.Do("CONFIG", "GET", fsm.ParamRequirePass)
	if err != nil && strings.HasPrefix(err.Error(), "ERR unknown command") { // rename-command has disabled CONFIG
		if password := c.Get(fsm.ParamRequirePass); password != "" {
			_, err = peer.Do("AUTH", password)
			return err
		}
		return nil
	}
	if err == nil && client.Field(answer, fsm.ParamRequirePass) != c.Get(fsm.ParamRequirePass) {
		return errors.New("the nodes have different values of requirepass")
	}
	return err
}

// dropCopiedFunctions deletes this node's function libraries if peer has the same ones and there is no other data. redis-cli copies the
// libraries to a new node before it sends MEET.
func (in *instance) dropCopiedFunctions(ctx context.Context, peer *client.Conn, m *meeting) error {
	if libraries, _ := in.machine.FunctionCounts(); libraries == 0 || len(in.lostBy(m)) > 1 {
		return nil
	}
	theirs, err := peer.Do("FUNCTION", "DUMP")
	if err != nil || theirs != string(in.machine.DumpFunctions()) {
		return err
	}
	if err := in.checkOwnPassword(peer); err != nil {
		return err
	}
	_, err = in.node.Propose(ctx, 0, [][]byte{fsm.FlushFunctions()}, nil)
	return err
}

// invite asks peer, a node of the cluster otherID, to join this node's cluster, and waits until it has joined. If peer has data too, it
// invites this node in turn. instance.invited detects that cycle, and both MEET commands fail.
func (in *instance) invite(peer *client.Conn, otherID string) error {
	answer, err := peer.Do("RAFT", "MEMBERS")
	if err != nil {
		return err
	}
	if members, _ := answer.([]any); len(members) != 1 {
		return errNeitherEmpty
	}
	if _, busy := in.invited.LoadOrStore(otherID, true); busy {
		return errNeitherEmpty
	}
	defer in.invited.Delete(otherID)
	host, port, _ := net.SplitHostPort(in.options.Addresses.Client)
	_, clusterPort, _ := net.SplitHostPort(in.node.Addr())
	_, err = peer.Do("CLUSTER", "MEET", host, port, clusterPort)
	if err != nil && strings.HasSuffix(err.Error(), errNeitherEmpty.Error()) {
		return errNeitherEmpty
	}
	return err
}
