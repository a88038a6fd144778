package simulator

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cmd/faults/internal/simdisk"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node"
)

// process is one run of a node, from its start until it exits.
//
// Goroutines cannot be killed, so kill first cuts the node off from the network, the disk and its log file, and then asks it to stop.
// Nothing that it does on its way out has any effect.
type process struct {
	machine *machine
	host    *memnet.Host
	mount   *simdisk.Mount

	alive  context.Context // cancelled by kill
	cancel context.CancelFunc
	died   sync.Once

	wanted    context.Context    // the context of node.Start
	terminate context.CancelFunc // cancels wanted, as SIGTERM does

	done      chan struct{} // closed when all goroutines of the node have exited, and err and wasKilled are set
	err       error
	wasKilled bool
	noted     bool // machine.noteExit has handled the exit
}

// startProcess starts a node, and does not wait for it.
func (m *machine) startProcess() (*process, error) {
	p := &process{machine: m, host: m.world.network.Host(m.name), done: make(chan struct{})}
	p.alive, p.cancel = context.WithCancel(context.Background())
	p.wanted, p.terminate = context.WithCancel(context.Background())
	p.mount = m.disk.Mount(p.beforeDiskOp)
	options, err := p.options()
	if err != nil {
		return nil, err
	}
	go func() {
		defer close(p.done)
		p.err = p.run(options)
		p.wasKilled = p.alive.Err() != nil
		if !p.wasKilled {
			options.Log.Error("the process exits", "error", p.err)
		}
		p.kill()
	}()
	return p, nil
}

func (p *process) options() (node.Options, error) {
	m := p.machine
	c := config.New()
	var err error
	for name, value := range m.settings {
		err = errors.Join(err, c.Set(name, value))
	}
	if !m.creates && m.join != "" {
		err = errors.Join(err, c.Set("join", m.join))
	}
	boot := time.Now().Add(-time.Hour)
	o := node.Options{Config: c, Network: p.host, Log: slog.New(newLogHandler(p)), Restore: m.restore}
	o.Process.Getenv = storeEnvironment
	o.Testing = node.Testing{
		FS:           p.mount,
		FeatureLevel: m.level,
		WallClock:    func() time.Time { return time.Now().Add(m.timing.skew + time.Duration(m.timing.offset.Load())) },
		LeaseClock:   func() time.Duration { return time.Duration(float64(time.Since(boot)) * (1 + m.timing.drift)) },
	}
	if m.apart {
		o.Testing.FirstWait = -1
	}
	return o, err
}

// run runs the node until it exits by itself, or is killed.
func (p *process) run(o node.Options) error {
	defer p.terminate()
	// A kill during the start aborts it by cancelling the context. A later kill must not cancel the context, because the node would then
	// shut down gracefully, which takes time.
	stopAborting := context.AfterFunc(p.alive, p.terminate)
	n, err := node.Start(p.wanted, o)
	stopAborting()
	if err != nil {
		return err
	}
	stopKilling := context.AfterFunc(p.alive, func() { _ = n.Kill() })
	defer stopKilling()
	return n.Wait()
}

// kill kills the node at this instant. Any goroutine may call it, including one of the node's own.
func (p *process) kill() {
	p.cancel()
	p.mount.Close()
	p.host.Close()
	p.died.Do(p.machine.noteDeath)
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// sleep pauses a goroutine of the node. It returns early if the node is killed.
func (p *process) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-p.alive.Done():
		time.Sleep(time.Nanosecond) // let the node see the kill before its disk fails, or it would shut down more slowly
	}
}

// beforeDiskOp implements simdisk.Hook.
func (p *process) beforeDiskOp(op simdisk.Op, path string) error {
	m := p.machine
	if p.alive.Err() != nil {
		return nil
	}
	if takesTime(op, path) {
		if d := rand.N(m.timing.syncTime+1) + time.Duration(m.timing.slowSync.Load()+m.timing.noisySync.Load()); d > 0 {
			p.sleep(d)
		}
	}
	return m.traps.spring(p, event{op: op, path: path})
}

// takesTime reports whether an operation lets simulated time pass. That is true of the syncs of entries, votes, snapshots and node.json.
// Other operations are instant, because their callers, some inside libraries, hold a sync.Mutex. If they slept, simulated time would stand
// still as soon as another goroutine waited for that mutex.
func takesTime(op simdisk.Op, path string) bool {
	switch filepath.Base(path) {
	case "log.db", "stable.db":
		return op == simdisk.Transact
	case "state.bin", "node.json.tmp":
		return op == simdisk.Sync
	}
	return op == simdisk.SyncData
}
