package uploader

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
)

const (
	memoFile = "bucket.json"
	// A node needs the current and the next nonce of each coordinator whose request may still reach the store.
	noncesPerCoordinator = 2
	keptNonces           = 4 * noncesPerCoordinator
)

// memoContent is the content of the file memoFile in the data directory.
type memoContent struct {
	URL     string `json:"url"`
	Cluster string `json:"cluster,omitempty"` // empty while the cluster is being restored, and has no ID yet
	Branch  string `json:"branch,omitempty"`
	// Nonces are those of the cluster's latest leases, the oldest first. They let a cluster that restarts recognize its lease, and continue
	// at once. A directory that was rolled back or copied has outdated nonces.
	Nonces   []string        `json:"nonces,omitempty"`
	Replaces bucket.Replaced `json:"replaces,omitempty"` // for the description of the branch
}

// A memo is what a node remembers about the bucket across restarts. If all nodes lose it, nothing is damaged: the cluster waits until its
// lease has expired, and begins a new branch.
type memo struct {
	disk fileutil.Disk
	path string

	saving waitlock.Mutex // held while the file is written; taken before mu

	mu      sync.Mutex
	content memoContent
	unsaved bool
}

// loadMemo reads the memo in a data directory. It ignores a file that is damaged, or is about another prefix or cluster.
func loadMemo(disk fileutil.Disk, dir, url, cluster string) *memo {
	m := &memo{disk: disk, path: filepath.Join(dir, memoFile)}
	raw, err := os.ReadFile(m.path)
	if err == nil {
		err = json.Unmarshal(raw, &m.content)
	}
	isOtherCluster := m.content.Cluster != "" && m.content.Cluster != cluster
	if err != nil || m.content.URL != url || isOtherCluster {
		m.content = memoContent{URL: url}
	}
	m.content.Cluster = cluster
	return m
}

// NoteRestore records in a data directory that its cluster is being restored from the prefix at url, and which branches it replaces.
func NoteRestore(disk fileutil.Disk, dir, url string, replaces bucket.Replaced) error {
	return writeMemo(disk, filepath.Join(dir, memoFile), memoContent{URL: url, Replaces: replaces})
}

// Forget deletes what a data directory records about any bucket.
func Forget(disk fileutil.Disk, dir string) error {
	if err := disk.Remove(filepath.Join(dir, memoFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func writeMemo(disk fileutil.Disk, path string, content memoContent) error {
	raw, _ := json.Marshal(content) // cannot fail: it has only strings
	return disk.WriteFile(path, append(raw, '\n'))
}

// get returns the content, which the caller must not modify.
func (m *memo) get() memoContent {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.content
}

// learn adds what a coordinator has said. Empty arguments change nothing.
func (m *memo) learn(branch string, nonces []string, replaces bucket.Replaced) {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &m.content
	if branch != "" && branch != c.Branch {
		c.Branch = branch
		m.unsaved = true
	}
	if len(replaces) > 0 && len(c.Replaces) == 0 {
		c.Replaces = replaces
		m.unsaved = true
	}
	isNew := func(nonce string) bool { return !slices.Contains(c.Nonces, nonce) }
	if slices.ContainsFunc(nonces, isNew) {
		older := slices.DeleteFunc(slices.Clone(c.Nonces), func(nonce string) bool { return slices.Contains(nonces, nonce) })
		all := slices.Concat(older, nonces)
		c.Nonces = all[max(0, len(all)-keptNonces):]
		m.unsaved = true
	}
}

// save writes the file if the content has changed, and reports whether it is on disk. After an error the next call tries again. A disk that
// fails is reported by the node's log, which is on the same disk.
func (m *memo) save() (ok bool) {
	m.saving.Lock()
	defer m.saving.Unlock()
	m.mu.Lock()
	content, unsaved := m.content, m.unsaved
	m.unsaved = false
	m.mu.Unlock()
	if !unsaved || writeMemo(m.disk, m.path, content) == nil {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unsaved = true
	return false
}
