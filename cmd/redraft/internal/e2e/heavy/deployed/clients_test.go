//go:build linux

package deployed

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// The timeouts of the clients, as an application might set them.
const (
	connectTimeout = time.Second
	replyTimeout   = 5 * time.Second
)

// application is the harness.Machine of the clients. It gives their connections timeouts.
type application struct{}

func (application) Start(*exec.Cmd) error { return errors.ErrUnsupported }

func (application) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return impatientConn{conn}, nil
}

type impatientConn struct{ net.Conn }

func (c impatientConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(replyTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// client returns a client of a Service or a pod.
func (r *release) client(name, port string) *harness.Node {
	addr := name + "." + r.namespace + ".svc.cluster.local.:" + port
	return &harness.Node{T: r.t, Name: name, On: application{}, Addr: addr, TLS: r.tls, Auth: r.password}
}

func (r *release) service() *harness.Node { return r.client("redraft", "6379") }

func (r *release) pod(name string) *harness.Node { return r.client(name+".redraft-nodes", "6379") }

// startWriters starts clients that write through the Service.
func (r *release) startWriters() {
	r.writers = harness.StartWriters([]*harness.Node{r.service()}, 3)
	r.awaitWrites()
}

func (r *release) awaitWrites() {
	r.t.Helper()
	goal := r.writers.Count() + 100
	await(r.t, "writes", func() error { return harness.AtLeast(int64(r.writers.Count()), int64(goal)) })
}

// step runs a step of a test, and returns the longest time in which no write was acknowledged.
func (r *release) step(name string, f func()) time.Duration {
	r.t.Helper()
	began := time.Now()
	f()
	r.awaitWrites()
	pause := r.writers.Gap(began)
	r.t.Logf("%s: took %v, longest write pause %v", name, time.Since(began).Round(time.Second), pause.Round(10*time.Millisecond))
	return pause
}

// stopWriters stops the clients, and checks that nothing is lost.
func (r *release) stopWriters() {
	r.t.Helper()
	r.writers.Stop(r.t)
	r.t.Logf("%d writes acknowledged, %d with an unknown outcome", r.writers.Count(), r.writers.Unknown.Load())
	r.verify()
}

// verify checks that the cluster has all acknowledged writes.
func (r *release) verify() {
	r.t.Helper()
	await(r.t, "the Service", func() error {
		_, err := r.service().Ask("DBSIZE")
		return err
	})
	r.writers.Verify(r.t, r.service())
}
