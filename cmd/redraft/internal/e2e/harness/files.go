package harness

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/snapshot"
)

// Repository is the top directory of the repository, relative to the running test's package.
var Repository = findRepository()

func findRepository() string {
	const deepest = 10
	dir := "."
	for range deepest {
		_, err := os.Stat(filepath.Join(dir, "CONTRIBUTING.md"))
		if err == nil {
			break
		}
		dir = filepath.Join(dir, "..")
	}
	return dir
}

// ReadRepository returns the content of a file in the repository.
func (t *T) ReadRepository(name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(Repository, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// WriteFile writes a file in a new temporary directory, and returns its path.
func (t *T) WriteFile(name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// RDBWith returns the content of an RDB file, as another server would write it, in which the key "k" has the given value.
func RDBWith(value string) string {
	var b strings.Builder
	out := snapshot.NewWriter(&b)
	out.Header()
	out.Key(snapshot.TypeString, []byte("k"))
	out.Text(value)
	_ = out.Close()
	return b.String()
}

// PutFile writes a file into the data directory of a node, and returns its path.
func (p *Node) PutFile(name, content string) string {
	p.T.Helper()
	path := filepath.Join(p.Dir(), name)
	if err := os.MkdirAll(p.Dir(), 0o700); err != nil {
		p.T.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		p.T.Fatal(err)
	}
	return path
}

// RemoveDir removes the directory of a node that is not running.
func (p *Node) RemoveDir() *Node {
	p.T.Helper()
	if err := os.RemoveAll(p.Dir()); err != nil {
		p.T.Fatal(err)
	}
	return p
}

// WantStart starts the node, and checks that the key "k" has wantValue and that the node's output contains wantLog.
func (p *Node) WantStart(wantValue any, wantLog string) *Node {
	p.T.Helper()
	if got := p.Start().Ready().Must("GET", "k"); got != wantValue || !strings.Contains(p.LogText(), wantLog) {
		p.T.Fatalf("k is %v, want %v, and %q in the log", got, wantValue, wantLog)
	}
	return p
}

// dataDir returns a temporary directory for a node, in memory if possible. With REDRAFT_PROCESSES=1 it is always on disk.
func (t *T) dataDir() string {
	if onlyProcesses() {
		return t.TempDir()
	}
	return storagetest.MemoryDir(t)
}
