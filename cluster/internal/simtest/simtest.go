// Package simtest runs tests side by side, in simulated time, each on a network of its own:
//
//	func TestSomething(t *testing.T) {
//		simtest.Run(t, func(t *simtest.T) {
//			…
//		})
//	}
//
// A test with subtests calls t.Parallel, and Run in each subtest.
//
// Time passes only while every goroutine of the test waits for a channel, a timer, or the network; see testing/synctest. So a loop has to
// pause, and a mutex that is held during a wait has to be a waitlock.Mutex. Files are real, and take no time.
package simtest

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// T is a test with its network. The test fails if it leaves a file open in a directory from TempDir.
type T struct {
	testing.TB
	// Network is where the test listens and dials.
	Network Network
	// LeaseClock follows the simulated time. It is nil in real time.
	LeaseClock func() time.Duration

	root string // the parent of the directories from TempDir
}

// Network has the methods of net.ListenConfig and net.Dialer.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Run runs a test in simulated time, in parallel with other tests. It panics if the test leaves a goroutine behind.
func Run(t *testing.T, test func(*T)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		root := storagetest.MemoryDir(t)
		checkFilesAtEnd(t, root)
		clock := func() time.Duration { return time.Duration(time.Now().UnixNano()) }
		test(&T{TB: t, Network: memnet.New(), LeaseClock: clock, root: root})
	})
}

// RealTime returns a T with TCP and the system's clocks, for a benchmark or a test that needs them. The test must not be parallel: it
// fails if the process has a new goroutine at its end.
func RealTime(t testing.TB) *T {
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, before) })
	root := t.TempDir()
	checkFilesAtEnd(t, root)
	return &T{TB: t, root: root, Network: &struct {
		net.ListenConfig
		net.Dialer
	}{}}
}

// TempDir returns a new directory that is removed when the test ends. In simulated time it may be in memory.
func (t *T) TempDir() string {
	t.Helper()
	dir, err := os.MkdirTemp(t.root, "")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Listen opens a listener on a free port.
func (t *T) Listen() (net.Listener, error) {
	return t.Network.Listen(t.Context(), "tcp", "127.0.0.1:0")
}

// Dial connects to a listener of the test.
func (t *T) Dial(addr string) (net.Conn, error) {
	return t.Network.DialContext(t.Context(), "tcp", addr)
}

// FreeAddr returns an address to listen on. In real time its port is 0, because another process could take any specific port first.
func (t *T) FreeAddr() string {
	t.Helper()
	if _, simulated := t.Network.(*memnet.Network); !simulated {
		return "127.0.0.1:0"
	}
	l, err := t.Listen()
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
	return l.Addr().String()
}

// checkFilesAtEnd makes the test fail if it leaves a file open below root. The check runs after all cleanups that are registered later, and
// before root is removed. It finds no files on a system without /proc.
func checkFilesAtEnd(t testing.TB, root string) {
	t.Cleanup(func() {
		descriptors, _ := filepath.Glob("/proc/self/fd/*")
		for _, fd := range descriptors {
			if path, err := os.Readlink(fd); err == nil && strings.HasPrefix(path, root+string(filepath.Separator)) {
				t.Errorf("%s is still open", path)
			}
		}
	})
}
