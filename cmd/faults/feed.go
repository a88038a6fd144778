package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/mirror"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// feedClients are the consumer of the change feed, and a client that gives it varied changes. The zero value does nothing.
type feedClients struct {
	mirror  *mirror.Mirror
	delay   time.Duration // from the start of the load to that of the consumer
	flushes bool          // see writeVaried

	consumerErr, writerErr error
}

// feedBytes returns changes-keep-bytes for a kind of run. It fits the nodes' disks.
func feedBytes(k Kind) int64 {
	switch {
	case k.disk != "":
		return 32 << 20
	case k.bulk:
		return 1 << 30 // these clients do not wait for the consumer
	}
	return 128 << 20
}

// prepare switches the feed on and starts the redis-server, if that is installed. A consumer that begins with NOW gets its cursor.
func (f *feedClients) prepare(r *Run) error {
	c, keep := r.cluster, feedBytes(r.Kind)
	bin, err := exec.LookPath("redis-server")
	if err != nil {
		if os.Getenv("REDRAFT_CI") == "1" {
			return err
		}
		return nil
	}
	rnd := rand.New(rand.NewPCG(r.Seed, uint64(r.Number)<<8+251))
	f.flushes = !r.Kind.small() && r.Kind.disk == "" // a flush keeps files for undo
	f.mirror = &mirror.Mirror{Target: newRedis(c, bin), Nodes: c.addresses(), Dial: c.network.Dial, Rand: rnd, Start: mirror.Now,
		Journaled: []string{history.JSONDocuments + ":", newerPrefix}, Transient: transient, MostLag: keep / 2}
	if err := startRedis(f.mirror.Target); err != nil {
		return err
	}
	if _, err := c.askLeader("the feed", "CONFIG", "SET", "changes-keep-bytes", strconv.FormatInt(keep, 10)); err != nil {
		return err
	}
	if rnd.IntN(2) == 0 {
		f.mirror.Start, f.delay = mirror.Copy, time.Duration((0.1+0.4*rnd.Float64())*float64(r.Duration))
		return nil
	}
	return f.mirror.CatchUp()
}

// newRedis returns a redis-server that listens only on a Unix socket, so no fault reaches it.
func newRedis(c *cluster, bin string) *node.Node {
	dir := filepath.Join(c.root, "redis")
	return &node.Node{ID: "redis", Bin: bin, Dir: dir, Log: dir + ".log", Addr: dir + ".sock",
		Args:   []string{"--port", "0", "--unixsocket", dir + ".sock", "--dir", dir, "--save", "", "--enable-debug-command", "yes"},
		Launch: c.nodes[0].Launch,
		Dialer: func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", addr)
		}}
}

func startRedis(n *node.Node) error {
	if err := errors.Join(os.Mkdir(n.Dir, 0o700), n.Start()); err != nil {
		return err
	}
	return await("redis-server does not start", func() error {
		_, err := n.Ask(waitTimeout, "PING")
		return err
	})
}

// start starts the consumer and the writer.
func (f *feedClients) start(ctx context.Context, running *sync.WaitGroup, writer *worker) {
	if f.mirror == nil {
		return
	}
	running.Go(func() { f.writerErr = writer.writeVaried(f.flushes) })
	running.Go(func() {
		select {
		case <-time.After(f.delay):
			f.consumerErr = f.mirror.Follow(ctx)
		case <-ctx.Done():
		}
	})
}

// admit reports whether a client that fills the log may write some bytes now.
func (f *feedClients) admit(bytes int) bool { return f.mirror == nil || f.mirror.Admit(bytes) }

// check lets the consumer catch up, compares its server with the cluster, and counts its work. It deletes keys, so it is the last check.
func (f *feedClients) check(c *cluster, t *totals) error {
	if f.mirror == nil {
		return nil
	}
	err := f.consumerErr
	if err == nil {
		err = cmp.Or(f.mirror.CatchUp(), f.matchVersion(c))
	}
	if err == nil {
		err = f.mirror.Compare()
	}
	t.changes, t.restarts = f.mirror.Changes, f.mirror.Restarts
	if err != nil {
		err = fmt.Errorf("the feed: %w", err)
	}
	return errors.Join(err, f.writerErr)
}

// matchVersion makes the cluster compute digests as the redis-server does. Versions after 7.0 hash scores in another form.
func (f *feedClients) matchVersion(c *cluster) error {
	info, err := f.mirror.Target.Ask(waitTimeout, "INFO", "server")
	if err != nil {
		return err
	}
	version := "8.6"
	if strings.Contains(fmt.Sprint(info), "redis_version:7.0.") {
		version = "7.0"
	}
	_, err = c.askFirst("CONFIG", "SET", "redis-version", version)
	return err
}

// save writes the data and the log of the redis-server to a directory.
func (f *feedClients) save(dir string) error {
	if f.mirror == nil {
		return nil
	}
	_, err := f.mirror.Target.Ask(waitTimeout, "SAVE")
	return errors.Join(err, f.mirror.Target.Save(dir))
}

func (f *feedClients) close() {
	if f.mirror != nil {
		f.mirror.Target.Kill()
	}
}
