package network

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// testNamespaces connects the nodes "a" and "b". It skips the test if that is not permitted.
func testNamespaces(t *testing.T, rate string) *Namespaces {
	t.Helper()
	n, err := NewNamespaces([]string{"a", "b"}, rate)
	if errors.Is(err, os.ErrPermission) && os.Getenv("REDRAFT_CI") != "1" {
		t.Skipf("skipped, this needs root: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	return n
}

// listen opens a listener in the namespace of a node, as the node would.
func (n *Namespaces) listen(t *testing.T, id string) net.Listener {
	t.Helper()
	var l net.Listener
	err := n.nodes[id].do(func() (err error) {
		l, err = net.Listen("tcp", n.Host(id)+":7000")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// TestDeadSender tests something that a proxy cannot simulate: a process sends data while it is disconnected, and dies. The data
// must still arrive when the connection is healed.
func TestDeadSender(t *testing.T) {
	t.Parallel()
	n := testNamespaces(t, "")
	l := n.listen(t, "b")
	cmd := exec.Command("bash", "-c", `exec 3<>/dev/tcp/`+n.Host("b")+`/7000; echo early >&3; read line <&3; echo late >&3; kill -9 $$`)
	if err := n.Start("a", cmd); err != nil {
		t.Fatal(err)
	}
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	expectBytes(t, b, "early\n")
	if err := n.Drop([]string{"a"}, []string{"b"}, Cut()); err != nil {
		t.Fatal(err)
	}
	say(t, b, "go on\n")
	if err := cmd.Wait(); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Fatalf("the sender ended with %v, want a kill", err)
	}
	expectNothing(t, b)
	if err := n.Heal(); err != nil {
		t.Fatal(err)
	}
	expectBytes(t, b, "late\n")
}

// TestNamespaces checks that clients can reach a node that is disconnected from the other nodes, and that the bandwidth is
// limited.
func TestNamespaces(t *testing.T) {
	t.Parallel()
	n := testNamespaces(t, "10mbit")
	l := n.listen(t, "b")
	if err := n.Drop([]string{"a", "b"}, []string{"a", "b"}, Cut()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	began := time.Now()
	client, err := n.Dial(ctx, l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	const size = 500 << 10
	go func() { _, _ = client.Write(make([]byte, size)) }()
	if _, err := io.CopyN(io.Discard, b, size); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took < 300*time.Millisecond { // 400 ms minus the initial burst
		t.Errorf("sending %d bytes at 10 Mbit/s took %v, want at least 300ms", size, took)
	}
	if err := exec.Command("ip", "link", "show", "bridge").Run(); err == nil {
		t.Error("the bridge is in the namespace of this process")
	}
}

// TestLongPackets drops only long packets. Short messages must arrive, and everything after a long one must be delayed.
func TestLongPackets(t *testing.T) {
	t.Parallel()
	n := testNamespaces(t, "")
	l := n.listen(t, "b")
	cmd := exec.Command("bash", "-c", `exec 3<>/dev/tcp/`+n.Host("b")+`/7000; echo short >&3; read line <&3; printf %01000d 7 >&3; sleep 100`)
	if err := n.Drop([]string{"a"}, []string{"b"}, Loss{Percent: 100, LongerThan: 600}); err != nil {
		t.Fatal(err)
	}
	if err := n.Start("a", cmd); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	expectBytes(t, b, "short\n")
	say(t, b, "go on\n")
	expectNothing(t, b)
	if err := n.Heal(); err != nil {
		t.Fatal(err)
	}
	expectBytes(t, b, strings.Repeat("0", 999)+"7")
}
