package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/link"
)

// TestSetupAdvice: each reason why a node cannot join must name what to change, and where.
func TestSetupAdvice(t *testing.T) {
	const file, remote = "/etc/redraft/6379.conf", "10.0.0.1:6379"
	closed := fmt.Errorf("%w; %w", errNoClusterPort, syscall.ECONNREFUSED)
	for _, c := range []struct {
		own  string
		err  error
		want string
	}{
		{"10.0.0.2", syscall.ECONNREFUSED, "start it with the lines `bind 0.0.0.0` and `cluster-secret SECRET`"},
		{"10.0.0.2", errors.Join(replyError("NOAUTH"), link.ErrSecret), "put the line `cluster-secret SECRET` into " + file},
		{"10.0.0.2", errors.Join(replyError("DENIED"), closed), "the first address in its `bind`"},
		{"10.0.0.2", errLoopbackMember, "the first address in its `bind`"},
		{"10.0.0.2", errOwnAddress, "without replicaof"},
		{"127.0.0.1", link.ErrSecret, "put the line `bind 0.0.0.0` into " + file},
	} {
		o := &options{file: file, addresses: addresses{advertise: c.own + ":16379"}}
		if got := setupAdvice(o, remote, c.err); !strings.Contains(got, c.want) {
			t.Errorf("%v: the advice is %q, want %q", c.err, got, c.want)
		}
		if noneIsRedraft(errors.Join(&joinError{remote, c.err, c.want})) {
			t.Errorf("%v makes the node give up", c.err)
		}
	}
}

// TestJoinErrorIsStable: the log repeats a reason only if its text changes, so the text must not depend on which target answers first.
func TestJoinErrorIsStable(t *testing.T) {
	find := func(slow string) string {
		j := &joiner{options: &options{}}
		_, err := j.findAny(t.Context(), []string{"127.0.0.1:1", "127.0.0.1:2"}, func(_ context.Context, addr string) (string, error) {
			if addr == slow {
				time.Sleep(50 * time.Millisecond)
			}
			return "", syscall.ECONNREFUSED
		})
		return err.Error()
	}
	if first, second := find("127.0.0.1:10001"), find("127.0.0.1:10002"); first != second {
		t.Errorf("the errors differ:\n%s\n%s", first, second)
	}
}
