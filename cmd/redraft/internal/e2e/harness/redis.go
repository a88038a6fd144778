package harness

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// NewRedis returns a redis-server with a free port, and creates a directory for it. The server is not started.
func (t *T) NewRedis(args ...string) *Node {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "redis")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	port := t.FreePort()
	base := []string{"--port", port, "--bind", "127.0.0.1", "--dir", dir, "--save", "", "--enable-debug-command", "yes",
		"--repl-diskless-sync-delay", "0"}
	return &Node{T: t, Name: "redis-server", Bin: "redis-server", Args: append(base, args...), Addr: "127.0.0.1:" + port, Log: dir + ".log"}
}

// StartRedis starts a redis-server, and waits until it has loaded its data.
func (t *T) StartRedis(args ...string) *Node {
	t.Helper()
	return t.NewRedis(args...).Start().Loaded()
}

// StartReference is like StartRedis, for a later Redis or for Valkey. It skips the test if that server is missing.
func (t *T) StartReference(r redistest.Reference, args ...string) *Node {
	t.Helper()
	p := t.NewRedis(args...)
	p.Name = string(r)
	p.Bin = r.Program(t, "server")
	return p.Start().Loaded()
}

// Loaded waits until a redis-server has loaded its data.
func (p *Node) Loaded() *Node {
	p.T.Helper()
	redistest.Eventually(p.T, p.Name+" to load its data", func() error {
		_, err := p.Ask("DBSIZE")
		if err != nil && strings.HasPrefix(err.Error(), "NOAUTH") {
			return nil
		}
		return err
	})
	return p
}
