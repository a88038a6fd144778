// Package objectstest provides object stores for tests: one in memory, and an S3 server. Both can inject errors.
package objectstest

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

// A Fault decides whether a call of a Memory fails. op is the name of the method, such as "Create". name is the name of the object, or
// the prefix. A Fault runs without any lock, so it may sleep or use the store.
type Fault func(op, name string) error

// Memory is an objects.Store that keeps its objects in memory.
type Memory struct {
	mu               sync.Mutex
	objects          map[string]stored
	before, after    Fault
	ignoreConditions bool
}

// stored is an object of a Memory. Its content never changes.
type stored struct {
	objects.Object
	content []byte
}

// NewMemory returns an empty store.
func NewMemory() *Memory {
	return &Memory{objects: map[string]stored{}}
}

// SetFault makes every call ask f first. If f returns an error, the call returns it and has no effect. nil removes the fault.
func (m *Memory) SetFault(f Fault) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.before = f
}

// SetFaultAfter makes every successful write or deletion ask f afterwards. If f returns an error, the call returns it although it has
// taken effect, as if the reply was lost. nil removes the fault.
func (m *Memory) SetFaultAfter(f Fault) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.after = f
}

// IgnoreConditions makes Create and Replace write unconditionally, like a store that ignores the conditional headers.
func (m *Memory) IgnoreConditions(ignore bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ignoreConditions = ignore
}

// begin returns the error that prevents a call, if there is one.
func (m *Memory) begin(ctx context.Context, op, name string) error {
	m.mu.Lock()
	fault := m.before
	m.mu.Unlock()
	if fault != nil {
		if err := fault(op, name); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// end returns the result of a call that has taken effect.
func (m *Memory) end(op, name string) error {
	m.mu.Lock()
	fault := m.after
	m.mu.Unlock()
	if fault == nil {
		return nil
	}
	return fault(op, name)
}

// URL implements objects.Store.
func (m *Memory) URL(name string) string { return strings.TrimSuffix("s3://memory/"+name, "/") }

// Open implements objects.Store.
func (m *Memory) Open(ctx context.Context, name string) (io.ReadCloser, objects.Object, error) {
	if err := m.begin(ctx, "Open", name); err != nil {
		return nil, objects.Object{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	o, ok := m.objects[name]
	if !ok {
		return nil, objects.Object{}, fmt.Errorf("%s: %w", m.URL(name), objects.ErrNotFound)
	}
	o.Age = time.Since(o.Modified)
	return io.NopCloser(bytes.NewReader(o.content)), o.Object, nil
}

// Create implements objects.Store.
func (m *Memory) Create(ctx context.Context, name string, content []byte) error {
	return m.write(ctx, "Create", name, content, func(current string) bool { return current == "" })
}

// Replace implements objects.Store.
func (m *Memory) Replace(ctx context.Context, name string, content []byte, version string) error {
	return m.write(ctx, "Replace", name, content, func(current string) bool { return version == "" || current == version })
}

// Upload implements objects.Store.
func (m *Memory) Upload(ctx context.Context, name string, r io.Reader, _ int64) error {
	content, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return m.write(ctx, "Upload", name, content, func(string) bool { return true })
}

// write stores an object if allowed accepts its current version, which is empty if the object does not exist.
func (m *Memory) write(ctx context.Context, op, name string, content []byte, allowed func(current string) bool) error {
	if err := m.begin(ctx, op, name); err != nil {
		return err
	}
	sum := md5.Sum(content)
	o := objects.Object{Name: name, Size: int64(len(content)), Modified: time.Now(), Version: hex.EncodeToString(sum[:])}
	m.mu.Lock()
	ok := m.ignoreConditions || allowed(m.objects[name].Version)
	if ok {
		m.objects[name] = stored{o, bytes.Clone(content)}
	}
	m.mu.Unlock()
	if !ok {
		return fmt.Errorf("%s: %w", m.URL(name), objects.ErrConflict)
	}
	return m.end(op, name)
}

// List implements objects.Store.
func (m *Memory) List(ctx context.Context, prefix, after string) ([]objects.Object, error) {
	if err := m.begin(ctx, "List", prefix); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []objects.Object
	for name, o := range m.objects {
		if strings.HasPrefix(name, prefix) && name > after {
			list = append(list, o.Object)
		}
	}
	slices.SortFunc(list, func(a, b objects.Object) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

// Dirs implements objects.Store.
func (m *Memory) Dirs(ctx context.Context, prefix string) ([]string, error) {
	if err := m.begin(ctx, "Dirs", prefix); err != nil {
		return nil, err
	}
	if prefix != "" {
		prefix = strings.TrimSuffix(prefix, "/") + "/"
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	dirs := map[string]bool{}
	for name := range m.objects {
		rest, below := strings.CutPrefix(name, prefix)
		dir, _, nested := strings.Cut(rest, "/")
		if below && nested {
			dirs[dir] = true
		}
	}
	return slices.Sorted(maps.Keys(dirs)), nil
}

// Delete implements objects.Store.
func (m *Memory) Delete(ctx context.Context, names ...string) error {
	for _, name := range names {
		if err := m.begin(ctx, "Delete", name); err != nil {
			return err
		}
		m.mu.Lock()
		delete(m.objects, name)
		m.mu.Unlock()
		if err := m.end("Delete", name); err != nil {
			return err
		}
	}
	return nil
}

// AbortUploads implements objects.Store. A Memory has no unfinished uploads.
func (m *Memory) AbortUploads(ctx context.Context, prefix string, _ time.Time) error {
	return m.begin(ctx, "AbortUploads", prefix)
}

// Close implements objects.Store. The store remains usable.
func (m *Memory) Close() {}
