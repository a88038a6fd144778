package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/link"
)

// TestFollowerWaitsForMaster: two nodes have run alone. The follower is restarted first. It must take no write until it has joined, and
// must outlast a master that is down, and one that has no secret yet. Both get their password only now.
func TestFollowerWaitsForMaster(t *testing.T) {
	t.Parallel()
	master, follower := newNode(t, "master").start(), newNode(t, "follower").start()
	master.ready().must("SET", "k", "before")
	master.stop()
	follower.ready().stop()
	secure := []string{"--cluster-secret", "secret", "--requirepass", "PASSWORD", "--masterauth", "PASSWORD"}
	follower.args = append(append(follower.args, secure...), "--replicaof", "127.0.0.1", master.port())
	eventually(t, "the follower to wait", follower.start().logs("waits for the node in replicaof"))
	if answer, err := follower.authorized("SET", "k", "lost"); err == nil || !strings.HasPrefix(err.Error(), "LOADING") {
		t.Fatalf("a write to the waiting follower: %v, %v, want LOADING", answer, err)
	}
	master.start()
	eventually(t, "the follower to ask for the secret", follower.logs("--cluster-secret SECRET"))
	master.stop()
	master.args = append(master.args, secure...)
	master.start()
	for _, p := range []*process{master, follower} {
		eventually(t, p.name+" to be ready", p.logs("ready for clients"))
		if got, err := p.authorized("GET", "k"); got != "before" {
			t.Errorf("%s: k is %v, %v", p.name, got, err)
		}
		if _, err := p.ask("GET", "k"); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH") {
			t.Errorf("%s: GET without the password: error %v", p.name, err)
		}
	}
}

// TestWaitForMasterIsLoggedOnce: a proxy in front of a master that is down resets each connection. The errors differ only in their ports,
// and must not get a line each.
func TestWaitForMasterIsLoggedOnce(t *testing.T) {
	t.Parallel()
	proxy, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	p := newNode(t, "node").start()
	p.ready().stop()
	p.args = append(p.args, "--join", proxy.Addr().String())
	p.start()
	const line = "waits for the node in replicaof"
	_ = proxy.SetDeadline(time.Now().Add(testTimeout))
	for resets := 0; resets < 5; {
		conn, err := proxy.AcceptTCP()
		if err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Read(make([]byte, 1))
		_, _ = conn.SetLinger(0), conn.Close()
		if strings.Contains(p.logText(), line) {
			resets++
		}
	}
	if got := strings.Count(p.logText(), line); got > 2 { // on a busy machine, one attempt may time out
		t.Errorf("the wait has %d lines:\n%s", got, p.logText())
	}
}

// withUsualClusterPort gives a node a client port from which its cluster port follows.
func withUsualClusterPort(t *testing.T, p *process) *process {
	t.Helper()
	p.addr = fmt.Sprint("127.0.0.1:", freePorts(t, 1)[0])
	p.args = []string{"--dir", p.dir(), "--port", p.port()}
	return p
}

// TestOnlyMemberGoesOn: the only member of a cluster must not wait for itself, for a node that waits for it, or if it has data.
func TestOnlyMemberGoesOn(t *testing.T) {
	t.Parallel()
	p := withUsualClusterPort(t, newNode(t, "first")).start().ready()
	base := p.args
	restart := func(join string) *process {
		p.stop()
		p.args = append(base[:len(base):len(base)], "--join", join)
		return p.start()
	}
	restart(p.addr).ready().must("SET", "k", "v")
	second := newNode(t, "second", "--join", p.addr)
	eventually(t, "a warning", restart(second.addr).ready().logs("holds keys (1), so it goes on alone"))
	p.must("DEL", "k")
	eventually(t, "the node to wait", restart(second.addr).logs("waits for the node"))
	second.start().ready()
	awaitVoters(t, p.ready(), 2)
}

// TestChainOfFollowers: the last node follows the middle one, which waits for its master. They must not form a cluster of their own.
func TestChainOfFollowers(t *testing.T) {
	t.Parallel()
	master, middle := newNode(t, "master").start(), newNode(t, "middle").start()
	master.ready().must("SET", "k", "v")
	master.stop()
	middle.ready().stop()
	middle = withUsualClusterPort(t, middle)
	middle.args = append(middle.args, "--join", master.addr)
	eventually(t, "the middle node to wait", middle.start().logs("waits for the node in replicaof"))
	last := newNode(t, "last", "--join", middle.addr).start()
	eventually(t, "the last node to be refused", last.logs("waits for its own master"))
	master.start()
	for _, p := range []*process{middle, last} {
		eventually(t, p.name+" to be ready", p.logs("ready for clients"))
		p.expect([]string{"k"}, []string{"v"})
	}
}

// TestWrongPasswordGetsNoVote: a node that ends because of its password must not be a voter by then. The cluster would have no majority.
func TestWrongPasswordGetsNoVote(t *testing.T) {
	t.Parallel()
	first := withUsualClusterPort(t, newNode(t, "first")).start().ready()
	first.must("SET", "k", "v")
	second := withUsualClusterPort(t, newNode(t, "second"))
	second.refusedWith([]string{"--join", first.addr, "--bootstrap-expect", "2", "--requirepass", "PASSWORD"}, "has no such password")
	if _, voters, err := memberIDs(first); voters != 1 {
		t.Fatalf("there are %d voters (%v)", voters, err)
	}
	first.must("SET", "k", "w")
}

// TestFirstPassword: a node that joins gives its password to an empty cluster, but must not lock out the clients of one with data.
func TestFirstPassword(t *testing.T) {
	t.Parallel()
	first := newNode(t, "first").start().ready()
	newNode(t, "second", "--join", first.addr).start().ready()
	awaitVoters(t, first, 2)
	first.must("SET", "k", "v")
	third := newNode(t, "third", "--join", first.addr, "--requirepass", "PASSWORD")
	third.refusedWith(nil, "has no such password", "CONFIG SET requirepass")
	first.must("DEL", "k")
	eventually(t, "the third node to be ready", third.start().logs("ready for clients"))
	eventually(t, "the first node to demand the password", func() error {
		if _, err := first.ask("PING"); err == nil {
			return errors.New("PING needs none")
		}
		_, err := first.authorized("PING")
		return err
	})
}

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
	open := writeFile(t, "open.conf", "bind 0.0.0.0\n")
	refused(t, exec.Command(program, open), "put the line `cluster-secret SECRET` into "+open)
}

// TestJoinMistakes: a node that waits because of a common mistake must name that mistake, and no other.
func TestJoinMistakes(t *testing.T) {
	t.Parallel()
	withPassword := func(name string, flags ...string) *process {
		p := withUsualClusterPort(t, newNode(t, name))
		p.args = slices.Concat(p.args, flags, []string{"--requirepass", "PASSWORD"})
		return p.start()
	}
	waiting, member := withPassword("waiting", "--join", "127.0.0.1:1"), withPassword("member")
	eventually(t, "the member to be ready", member.logs("ready for clients"))
	eventually(t, "the other node to wait", waiting.logs("this node waits"))
	port, _ := strconv.Atoi(member.port())
	for want, p := range map[string]*process{
		"start the first one without replicaof": withPassword("all-join", "--join", waiting.addr),
		"with the secret of that node":          withPassword("secret", "--join", member.addr, "--cluster-secret", "another"),
		"has the port for clients":              withPassword("port", "--join", "127.0.0.1:"+strconv.Itoa(port+clusterPortOffset)),
	} {
		eventually(t, "the advice", p.logs(want))
		if said := p.logText(); strings.Contains(said, errNoClusterPort.Error()) || strings.Contains(said, "NOAUTH") {
			t.Errorf("%s blames the cluster port or the password:\n%s", p.name, said)
		}
	}
	withOther := newNode(t, "password", "--join", member.addr, "--requirepass", "OTHER")
	withOther.refusedWith(nil, "the node that has created it", "start it again")
}

// TestDaemonizeShowsErrors: with daemonize, the command must print the error with which the node ends, and fail.
func TestDaemonizeShowsErrors(t *testing.T) {
	t.Parallel()
	p := newNode(t, "running").start().ready()
	refused(t, nodeCommand(t, "--daemonize", "--port", p.port()), "in use", "--port")
	refused(t, nodeCommand(t, "--daemonize", "--dir", p.dir()), "another process", "--dir")
	refused(t, nodeCommand(t, "--daemonize", "--logfile", "/no/such/directory/log"), "--logfile")
}

// TestDaemonizeWhileWaiting: the command must return while the node waits for its master, and say so.
func TestDaemonizeWhileWaiting(t *testing.T) {
	t.Parallel()
	pidfile := filepath.Join(t.TempDir(), "pid")
	p := newNode(t, "node", "--daemonize", "--pidfile", pidfile, "--join", "127.0.0.1:1")
	_, errs, status := execute(t, nil, program, p.args...)
	b, _ := os.ReadFile(pidfile)
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || syscall.Kill(pid, syscall.SIGKILL) != nil {
		t.Errorf("the node does not run; its pidfile has %q", b)
	}
	if status != 0 || !strings.Contains(errs, "waiting to reach its cluster: 127.0.0.1:1") {
		t.Errorf("status %d, %s", status, errs)
	}
}

// TestSupervised: under systemd a node must stay in the foreground despite daemonize, and report its start while it waits for its master.
func TestSupervised(t *testing.T) {
	t.Parallel()
	path := "@redraft-test-" + randomHex(8)
	systemd, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	master := newNode(t, "master")
	p := newNode(t, "node", "--supervised", "auto", "--daemonize", "--join", master.addr)
	p.env = []string{"NOTIFY_SOCKET=" + path}
	p.start()
	await := func(prefix string) {
		t.Helper()
		_ = systemd.SetDeadline(time.Now().Add(testTimeout))
		for b := make([]byte, 4096); ; {
			n, err := systemd.(io.Reader).Read(b)
			if err != nil {
				t.Fatalf("waiting for %s: %v", prefix, err)
			}
			if strings.HasPrefix(string(b[:n]), prefix) {
				return
			}
		}
	}
	await("READY=1")
	await("STATUS=waiting to reach its cluster: " + master.addr)
	master.start()
	await("STATUS=ready for clients")
	info := fmt.Sprint(p.must("INFO", "server"))
	if !strings.Contains(info, "process_supervised:systemd") || !strings.Contains(info, fmt.Sprintf("process_id:%d\r", p.cmd.Process.Pid)) {
		t.Errorf("INFO server, of process %d:\n%s", p.cmd.Process.Pid, info)
	}
	p.stop()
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
