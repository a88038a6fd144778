package server

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/server/internal/admin"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestForwardedMemberChanges: a follower repeats a change only if the leader has surely not made it.
func TestForwardedMemberChanges(t *testing.T) {
	t.Parallel()
	const askLeader = "-ERR this node does not lead the group; ask the leader at 127.0.0.1:7001"
	for name, first := range map[string]struct {
		arrives bool   // the first request reaches the leader
		answer  []byte // what the follower gets instead of the answer
		err     error
		reply   string
		made    bool
	}{
		"not sent":       {err: &clusterError{}, reply: "+OK", made: true},
		"answer lost":    {arrives: true, err: &clusterError{unknown: true}, reply: "-" + errs.Uncertain, made: true},
		"answer damaged": {arrives: true, answer: []byte{0, 9}, reply: "-" + errs.Uncertain, made: true},
		"old leader":     {err: errors.New("a message about subscriptions that cannot be read"), reply: askLeader},
	} {
		simulate(t, func(t testing.TB) {
			leader, f := follower(t, "request-timeout", "100")
			changes := leader.interceptMemberChanges()
			c := f.dial()
			for _, change := range []string{"add n2 192.0.2.2:17002", "remove n2", "promote n2", "demote n2", "transfer n2"} {
				attempts := 0
				ask := func(send func() ([]byte, error)) (answer []byte, err error) {
					attempts++
					if attempts > 1 || first.arrives {
						answer, err = send()
					}
					if attempts == 1 {
						return first.answer, first.err
					}
					return answer, err
				}
				setCluster(f.srv, disturbedAsk{f.cluster, ask})
				c.expect("raft "+change, first.reply)
				got := changes.take()
				if first.made && got != change || !first.made && got != "" {
					t.Errorf("%s: after %q the leader has done %q", name, change, got)
				}
			}
		})
	}
}

// TestLateMemberChange: the leader does nothing for a request of an earlier term, or for one that is damaged or too long.
func TestLateMemberChange(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, f := follower(t, "request-timeout", "100")
		changes := leader.interceptMemberChanges()
		leader.cluster.changeStatus(func(s *Status) { s.Term++ })
		c := f.dial()
		c.expect("raft transfer", "-ERR this node does not lead the group; ask the leader at 127.0.0.1:7001")
		c.expect("raft remove "+strings.Repeat("n", 5000), "-"+errs.MemberName)
		_, err := leader.srv.HandleAsk(t.Context(), "n2", []byte{admin.AskMembers, 5, 1, 9})
		if err == nil {
			t.Error("the leader has answered a request that is cut off")
		}
		got := changes.take()
		if got != "" {
			t.Errorf("the leader has done %q", got)
		}
	})
}

// memberChanges is a cluster that records changes of its members and transfers of the leadership, instead of making them.
type memberChanges struct {
	*testCluster

	mu   sync.Mutex
	made []string
	err  error
}

// interceptMemberChanges puts a memberChanges between the server and its node.
func (n *node) interceptMemberChanges() *memberChanges {
	c := &memberChanges{testCluster: n.cluster}
	setCluster(n.srv, c)
	return c
}

// take returns the changes since its last call, separated by commas.
func (c *memberChanges) take() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	made := strings.Join(c.made, ",")
	c.made = nil
	return made
}

// fail makes later changes return err.
func (c *memberChanges) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = err
}

func (c *memberChanges) record(change string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.made = append(c.made, change)
	return c.err
}

func (c *memberChanges) AddMember(_ context.Context, _ int, id, addr string) error {
	return c.record("add " + id + " " + addr)
}

func (c *memberChanges) RemoveMember(_ context.Context, _ int, id string) error {
	return c.record("remove " + id)
}

func (c *memberChanges) Promote(_ context.Context, _ int, id string) error {
	return c.record("promote " + id)
}

func (c *memberChanges) Demote(_ context.Context, _ int, id string) error {
	return c.record("demote " + id)
}

func (c *memberChanges) TransferLeadership(_ context.Context, _ int, id string) error {
	return c.record("transfer " + id)
}

func (c *memberChanges) RequestTransfer(_ context.Context, _ int, _ uint64, id string) error {
	return c.record("transfer " + id)
}

// disturbedAsk is a cluster that passes requests about members to ask. send takes a request to the other node.
type disturbedAsk struct {
	*testCluster
	ask func(send func() ([]byte, error)) ([]byte, error)
}

func (c disturbedAsk) Ask(ctx context.Context, group int, id string, request []byte) ([]byte, error) {
	send := func() ([]byte, error) { return c.testCluster.Ask(ctx, group, id, request) }
	if request[0] != admin.AskMembers {
		return send()
	}
	return c.ask(send)
}
