package simulator

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cmd/faults/internal/simdisk"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
	"github.com/redraftdb/redraft/fsm"
)

// machine is a simulated host with a disk, a clock and at most one running node. It implements testbed.Machine.
type machine struct {
	world *world
	name  string // the host name, which is also the ID of its node, unless the node is a clone
	node  *testbed.Node
	files *node.Node // used only to read or change files and to send commands; it never starts a process
	root  string     // the root of the disk
	disk  *simdisk.Disk
	log   *os.File

	nodeSettings
	timing timing
	traps  traps

	process *process // the latest process; nil before the first start
	resume  func()   // ends Suspend; nil if the machine is not suspended
	powerOn func()   // reconnects the machine to the network after LosePower; nil if it has power
	mayExit bool
	harmed  atomic.Bool // the node may have lost acknowledged data, so it may report loss or damage

	mu       sync.Mutex
	failures error
	deaths   []time.Time
}

// nodeSettings say how the next node of a machine starts.
type nodeSettings struct {
	settings map[string]string // parameters
	join     string
	creates  bool   // the node creates the cluster, so it ignores join at its first start
	level    uint64 // the newest feature level that the node supports
	restore  string // the path of an RDB file from which the node creates a cluster, as with --restore
	apart    bool   // the node is not part of the cluster under test
}

// timing describes a machine's clocks and the speed of its disk.
type timing struct {
	skew      time.Duration // the wall clock's permanent skew
	offset    atomic.Int64  // the wall clock's offset, as set by SetClock
	drift     float64       // the fraction by which the lease clock runs fast
	syncTime  time.Duration
	slowSync  atomic.Int64 // a duration that is added to each sync
	noisySync atomic.Int64 // like slowSync, but set by makeNoise
}

func machineOf(n *testbed.Node) *machine { return n.Machine.(*machine) }

// newMachine returns a machine with an empty disk and an address of its own.
func (w *world) newMachine(name string) (m *machine, err error) {
	host := fmt.Sprint("127.0.0.", len(w.machines)+1)
	addr := host + ":6379"
	m = &machine{world: w, name: name, root: filepath.Join(w.dir, name)}
	m.node = &testbed.Node{Machine: m, ID: name, Addr: addr, Announced: addr, Dialer: w.dial}
	m.files = &node.Node{ID: name, Addr: addr, Dialer: w.dial, Dir: filepath.Join(m.root, "data"), Log: m.root + ".log"}
	m.level = fsm.NewestLevel
	m.settings = map[string]string{"node-id": name, "bind": host, "dir": m.files.Dir, "enable-debug-command": "yes"}
	m.disk, err = simdisk.Open(m.root, w.plan.Capacity)
	if err != nil {
		return nil, err
	}
	m.log, err = os.Create(m.files.Log)
	if err != nil {
		return nil, err
	}
	w.machines = append(w.machines, m)
	return m, nil
}

func (m *machine) Start() (err error) {
	m.Kill() // also records the exit of a node that has stopped by itself
	m.Resume()
	if m.powerOn != nil {
		m.powerOn()
		m.powerOn = nil
	}
	m.process, err = m.startProcess()
	m.creates = false
	return err
}

func (m *machine) Kill() {
	if m.process == nil {
		return
	}
	m.noteExit()
	m.process.kill()
	<-m.process.done
}

// Deaths implements testbed.Mortal.
func (m *machine) Deaths() []time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.deaths)
}

func (m *machine) noteDeath() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.deaths = append(m.deaths, time.Now())
}

func (m *machine) Ended() bool   { return m.process == nil || m.process.ended() }
func (m *machine) Answers() bool { return m.resume == nil && !m.Ended() }

// Suspend holds back everything that the node sends and receives. Unlike with SIGSTOP, its timers keep running.
func (m *machine) Suspend() {
	if m.resume == nil {
		m.resume = m.world.injectBothWays(m.name, memnet.Fault{Stall: true})
	}
}

func (m *machine) Resume() {
	if m.resume != nil {
		m.resume()
		m.resume = nil
	}
}

func (m *machine) SetClock(offset time.Duration) error {
	m.timing.offset.Store(int64(offset))
	return nil
}

func (m *machine) AllowExit(allowed bool) {
	m.noteExit()
	m.mayExit = allowed
}

func (m *machine) MayExit() bool { return m.mayExit }

// noteExit records the error of a node that has exited by itself, unless it was allowed to.
func (m *machine) noteExit() {
	if p := m.process; p != nil && p.ended() && !p.noted {
		p.noted = true
		if !p.wasKilled && !m.mayExit {
			m.fail(fmt.Errorf("%s ended by itself: %w", m.name, p.err))
		}
	}
}

// fail records a violation by the node. Any goroutine may call it.
func (m *machine) fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failures = errors.Join(m.failures, err)
}

func (m *machine) Failure() error {
	m.noteExit()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failures
}

// exitReason returns the error with which the latest node exited, as text.
func (m *machine) exitReason() string { return fmt.Sprint(m.process.err) }

// LosePower kills the node, unless it has already exited, and drops or tears the writes that it has not synced.
func (m *machine) LosePower(rnd *rand.Rand) error {
	if m.powerOn == nil {
		m.powerOn = m.world.injectBothWays(m.name, memnet.Fault{Cut: true})
	}
	m.world.network.Abandon(m.name)
	m.Kill()
	losses, err := m.disk.Crash(rnd)
	m.world.Journal.Note("%s has lost its power. Undone changes of names: %d. Files with dropped data: %v. Torn files: %v",
		m.name, losses.Names, losses.Dropped, losses.Torn)
	m.world.paths.addLosses(losses)
	return errors.Join(err, m.changeFiles(m.forgetLocks))
}

// forgetLocks removes the lock files. They would otherwise stay valid, because a lock lasts until its machine reboots, and a simulated
// power failure does not reboot the real machine.
func (m *machine) forgetLocks() error {
	return filepath.WalkDir(m.root, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && filepath.Base(path) == "LOCK" {
			return os.Remove(path)
		}
		return err
	})
}

func (m *machine) FillDisk(freeBytes int64) error {
	m.disk.Fill(freeBytes)
	return nil
}

func (m *machine) FreeDisk() error {
	m.disk.Free()
	return nil
}

// changeFiles calls change, which modifies the machine's files directly, as an operator would. The changes then count as synced. The node
// must have stopped.
func (m *machine) changeFiles(change func() error) error {
	changeErr := change()
	return errors.Join(changeErr, m.disk.Rescan())
}

func (m *machine) Copy() error { return m.changeFiles(m.files.Copy) }

func (m *machine) Damage(d node.Damage, rnd *rand.Rand) (where string, err error) {
	err = m.changeFiles(func() (err error) {
		where, err = m.files.Damage(d, rnd)
		return err
	})
	if err == nil {
		m.harmed.Store(true)
	}
	return strings.TrimPrefix(where, m.root+"/"), err
}

func (m *machine) Renew() error {
	m.harmed.Store(true)
	m.level = fsm.NewestLevel
	return m.changeFiles(m.files.Empty)
}

func (m *machine) LogFile() string                 { return m.files.Log }
func (m *machine) LastLogged(substr string) string { return m.files.LastLogged(substr) }
func (m *machine) CheckLog() error                 { return m.files.CheckLog() }

func (m *machine) AwaitLog(substr string, timeout time.Duration) bool {
	return m.await(&trap{matches: func(e event) bool { return strings.Contains(e.logged, substr) }}, timeout)
}
