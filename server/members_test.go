package server

import (
	"errors"
	"strings"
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
		"not sent":       {err: &fakeError{}, reply: "+OK", made: true},
		"answer lost":    {arrives: true, err: &fakeError{unknown: true}, reply: "-" + errs.Uncertain, made: true},
		"answer damaged": {arrives: true, answer: []byte{0, 9}, reply: "-" + errs.Uncertain, made: true},
		"old leader":     {err: errors.New("a message about subscriptions that cannot be read"), reply: askLeader},
	} {
		simulate(t, func(t testing.TB) {
			leader, f := follower(t, "request-timeout", "100")
			c := f.dial()
			for _, change := range []string{"add n2 192.0.2.2:17002", "remove n2", "promote n2", "demote n2", "transfer n2"} {
				attempts := 0
				ask := func(request []byte) (answer []byte, err error) {
					if attempts++; attempts > 1 || first.arrives {
						answer, err = leader.srv.HandleAsk(t.Context(), "n2", request)
					}
					if attempts == 1 {
						return first.answer, first.err
					}
					return answer, err
				}
				f.cluster.set(func(f *fakeCluster) { f.askLeader = ask })
				c.expect("raft "+change, first.reply)
				leader.cluster.set(func(l *fakeCluster) {
					if got := strings.Join(l.done, ","); first.made && got != change || !first.made && got != "" {
						t.Errorf("%s: after %q the leader has done %q", name, change, got)
					}
					l.done = nil
				})
			}
		})
	}
}

// TestLateMemberChange: the leader does nothing for a request of an earlier term, or for one that is damaged or too long.
func TestLateMemberChange(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, f := follower(t, "request-timeout", "100")
		leader.cluster.set(func(l *fakeCluster) { l.status.Term++ })
		ask := func(request []byte) ([]byte, error) { return leader.srv.HandleAsk(t.Context(), "n2", request) }
		f.cluster.set(func(f *fakeCluster) { f.askLeader = ask })
		c := f.dial()
		c.expect("raft transfer", "-ERR this node does not lead the group; ask the leader at 127.0.0.1:7001")
		c.expect("raft remove "+strings.Repeat("n", 5000), "-"+errs.MemberName)
		if _, err := ask([]byte{admin.AskMembers, 5, 1, 9}); err == nil {
			t.Error("the leader has answered a request that is cut off")
		}
		leader.cluster.set(func(l *fakeCluster) {
			if len(l.done) > 0 {
				t.Errorf("the leader has done %q", l.done)
			}
		})
	})
}
