package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestWaysToStop: however a node is asked to stop, Wait must return nil, and the same options must start it again with its data.
func TestWaysToStop(t *testing.T) {
	simulate(t, func(r *rig) {
		o := r.options()
		for i, stop := range []func(*Node, context.CancelFunc){
			func(n *Node, _ context.CancelFunc) { r.check(n.Close(r.Context())) },
			func(n *Node, _ context.CancelFunc) { r.check(n.Close(r.within(0))) },
			func(n *Node, _ context.CancelFunc) { r.check(n.Kill()) },
			func(n *Node, _ context.CancelFunc) { r.send(n, "SHUTDOWN SAVE") },
			func(_ *Node, cancel context.CancelFunc) { cancel() },
		} {
			ctx, cancel := context.WithCancel(r.Context())
			n, err := Start(ctx, o)
			r.check(err)
			r.check(n.Ready(ctx))
			r.expect(n, "INCR starts", strconv.Itoa(i+1))
			stop(n, cancel)
			r.check(errors.Join(n.Wait(), n.Close(ctx), n.Kill()))
			if _, err := n.Dial(r.Context()); !errors.Is(err, ErrStopped) || !errors.Is(n.Ready(r.Context()), ErrStopped) {
				r.Errorf("stop %d: Dial returns %v, and Ready %v; want ErrStopped", i, err, n.Ready(r.Context()))
			}
			if s := n.Status(); s != (Status{}) {
				r.Errorf("stop %d: the status is %+v, want none", i, s)
			}
		}
	})
}

// TestStartFails: Start must return the errors of the options, the ports and the directory, and leave nothing behind.
func TestStartFails(t *testing.T) {
	simulate(t, func(r *rig) {
		first := r.options()
		n := r.ready(first)
		for want, o := range map[string]Options{
			"--port or --bind":      r.options("port", "7001"),
			"--raft-port or --bind": r.options("raft-port", "17001"),
			"--http-port":           r.options("http-port", "7001"),
			first.Config.Get("dir"): r.options("dir", first.Config.Get("dir")),
			"needs a secret":        r.options("bind", "192.0.2.1"),
			"election-timeout":      r.options("election-timeout", "200"),
			"needs --join":          r.options("bootstrap-expect", "3"),
			"missing.acl":           r.options("aclfile", filepath.Join(r.TempDir(), "missing.acl")),
		} {
			if _, err := Start(r.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
				r.Errorf("got the error %v, want one with %q", err, want)
			}
		}
		if _, err := Start(r.within(0), r.options()); !errors.Is(err, context.DeadlineExceeded) {
			r.Errorf("with a context that has ended, Start returns %v", err)
		}
		r.expect(n, "SET key value", "OK")
	})
}

// TestCloseWhileJoining: Start must not wait for other nodes, and Close must end a node that does.
func TestCloseWhileJoining(t *testing.T) {
	simulate(t, func(r *rig) {
		silent, err := r.network.Listen(r.Context(), "tcp", "127.0.0.1:6999")
		r.check(err)
		defer silent.Close()
		n := r.start(r.options("join", "127.0.0.1:6998,127.0.0.1:6999"))
		if err := n.Ready(r.within(time.Second)); !errors.Is(err, context.DeadlineExceeded) {
			r.Errorf("Ready returns %v, want the error of its context", err)
		}
		began := time.Now()
		r.check(errors.Join(n.Close(r.Context()), n.Wait()))
		if took := time.Since(began); took > 100*time.Millisecond {
			r.Errorf("Close took %v", took)
		}
	})
}

// TestOnlyCloseTransfersLeadership: after Close a write must not have to wait for an election, and after Kill it must.
func TestOnlyCloseTransfersLeadership(t *testing.T) {
	simulate(t, func(r *rig) {
		for _, kill := range []bool{false, true} {
			leader := r.ready(r.options())
			r.ready(r.options("join", leader.Addr()))
			follower := r.ready(r.options("join", leader.Addr()))
			redistest.Eventually(r, "three voters", func() bool { return follower.Status().Voters == 3 })
			time.Sleep(time.Second)
			began := time.Now()
			if kill {
				r.check(leader.Kill())
			} else {
				r.check(leader.Close(r.Context()))
			}
			r.expect(follower, "SET key value", "OK")
			if took := time.Since(began); took > 200*time.Millisecond != kill {
				r.Errorf("kill %v: the next write was done after %v", kill, took)
			}
		}
	})
}

// TestNodesShareNothing: a node must not see the data, the parameters or the memory of another one, and must not change its options.
func TestNodesShareNothing(t *testing.T) {
	simulate(t, func(r *rig) {
		o := r.options("cluster-secret", "secret")
		a := r.ready(o)
		r.expect(a, "SETRANGE large 8000000 x", "8000001")
		r.expect(a, "CONFIG SET maxclients 77", "OK")
		b := r.ready(r.options("maxmemory", "4mb"))
		time.Sleep(time.Second)
		r.expect(b, "SET large small NX", "OK")
		if strings.Contains(r.send(b, "CONFIG GET maxclients"), " 77]") || o.Config.Int("maxclients") == 77 || o.Config.Get("cluster-secret") == "" {
			r.Error("a node has changed a configuration that is not its own")
		}
	})
}

// TestDialNeedsPassword: a client within the process has no more rights than another one.
func TestDialNeedsPassword(t *testing.T) {
	simulate(t, func(r *rig) {
		r.expect(r.ready(r.options("requirepass", "secret")), "GET key", "NOAUTH")
	})
}

// TestStartsAgainToJoin: after REPLICAOF and CLUSTER MEET the same Node must be a member of the other cluster.
func TestStartsAgainToJoin(t *testing.T) {
	simulate(t, func(r *rig) {
		first := r.ready(r.options("cluster-enabled", "yes"))
		r.expect(first, "SET key value", "OK")
		for command, clustered := range map[string]string{"REPLICAOF": "no", "CLUSTER MEET": "yes"} {
			n := r.ready(r.options("cluster-enabled", clustered))
			r.expect(n, command+" 127.0.0.1 7001", "OK")
			redistest.Eventually(r, "the node to join", func() bool { return n.Status().LeaderID == first.Status().ID })
			r.expect(n, "DBSIZE", "1")
		}
	})
}

// TestPanicEndsOnlyTheNode: a panic must come out of Wait. Other nodes go on, and the directory can be opened again.
func TestPanicEndsOnlyTheNode(t *testing.T) {
	simulate(t, func(r *rig) {
		other := r.ready(r.options())
		var broken atomic.Bool
		o := r.options()
		o.Testing.WallClock = func() time.Time {
			if broken.CompareAndSwap(true, false) {
				panic("a broken invariant")
			}
			return time.Now()
		}
		n := r.ready(o)
		r.expect(n, "SET key value", "OK")
		conn, err := n.Dial(r.Context())
		r.check(err)
		defer conn.Close()
		broken.Store(true)
		_, _ = client.New(conn).Do("SET", "other", "value") // it fails in one way or another
		if err := n.Wait(); !strings.Contains(fmt.Sprint(err), "a broken invariant") {
			r.Errorf("Wait returns %v, want the panic", err)
		}
		r.expect(other, "SET key value", "OK")

		early := o
		early.Process.OnListen = func() { panic("during the start") }
		if _, err := Start(r.Context(), early); !strings.Contains(fmt.Sprint(err), "during the start") {
			r.Errorf("Start returns %v, want the panic", err)
		}
		r.expect(r.ready(o), "GET key", "value")
	})
}

// TestNoProfilesInDefaultMux: importing this package must not publish profiles at the HTTP server of the program.
func TestNoProfilesInDefaultMux(t *testing.T) {
	t.Parallel()
	request, _ := http.NewRequest(http.MethodGet, "/debug/pprof/", nil)
	if _, pattern := http.DefaultServeMux.Handler(request); pattern != "" {
		t.Errorf("http.DefaultServeMux has the pattern %q", pattern)
	}
}

// TestKillWaitsForNoClient: a crash gives clients no time to get their replies.
func TestKillWaitsForNoClient(t *testing.T) {
	simulate(t, func(r *rig) {
		n := r.ready(r.options("enable-debug-command", "yes"))
		conn, err := n.Dial(r.Context())
		r.check(err)
		defer conn.Close()
		time.AfterFunc(100*time.Millisecond, func() { _ = n.Kill() }) // the rig checks the error
		began := time.Now()
		if reply, err := client.New(conn).Do("DEBUG", "SLEEP", "0.5"); time.Since(began) > 200*time.Millisecond {
			r.Errorf("after %v the client got %v, %v", time.Since(began), reply, err)
		}
	})
}

// TestRelativeDirectory: a node that starts again must keep its directory, although the program has changed its working directory.
func TestRelativeDirectory(t *testing.T) {
	home := t.TempDir()
	t.Chdir(home)
	n := &Node{options: Options{}.withDefaults()}
	for _, again := range []bool{false, true} {
		in, err := n.prepare(startPlan{again: again})
		if err != nil {
			t.Fatal(err)
		}
		if dir := in.options.Config.Get("dir"); !strings.HasPrefix(dir, home) {
			t.Errorf("the directory is %s, want one in %s", dir, home)
		}
		t.Chdir(t.TempDir())
	}
}
