package objects_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

// conformance lists what every Store must do. Each test gets an empty store.
func conformance() map[string]func(*testing.T, objects.Store) {
	return map[string]func(*testing.T, objects.Store){
		"create": testCreate, "replace": testReplace, "race": testRace, "upload": testUpload, "failed upload": testFailedUpload,
		"list": testList, "pages": testPages, "delete": testDelete, "age": testAge, "cancel": testCancel,
	}
}

func TestMemory(t *testing.T) {
	for name, test := range conformance() {
		t.Run(name, func(t *testing.T) { simulate(t, func(w *world) { test(w.T, objectstest.NewMemory()) }) })
	}
}

func TestFakeServer(t *testing.T) {
	for name, test := range conformance() {
		t.Run(name, func(t *testing.T) { simulate(t, func(w *world) { test(w.T, w.store()) }) })
	}
}

func TestRealServer(t *testing.T) {
	if os.Getenv(objectstest.RealServerVariable) == "" {
		t.Skip("`make test-object-store` runs this test")
	}
	objectstest.RequireIsolation(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server, err := objectstest.NewProxy(l)
	must(t, err)
	defer server.Close()
	direct := objects.Config{Endpoint: os.Getenv(objectstest.RealServerVariable), Getenv: server.Getenv}
	for name, test := range conformance() {
		t.Run(name, func(t *testing.T) { test(t, connect(t, server.URL(name), direct)) })
	}
	t.Run("abort uploads", func(t *testing.T) {
		testAbortUploads(t, server, connect(t, server.URL("abort"), objects.Config{Getenv: server.Getenv}))
	})
	t.Run("errors", func(t *testing.T) {
		create := func(url, variable, value string) error {
			env := server.Environment()
			env[variable] = value
			c := objects.Config{Endpoint: direct.Endpoint, Getenv: func(name string) string { return env[name] }}
			return connect(t, url, c).Create(t.Context(), "a", []byte("1"))
		}
		wantError(t, create(server.URL(""), "AWS_SECRET_ACCESS_KEY", "hunter2"), "wrong credentials")
		wantError(t, create(server.URL(""), "AWS_ACCESS_KEY_ID", "hunter2"), "wrong credentials")
		wantError(t, create("s3://missing", "", ""), "the bucket missing does not exist")
		must(t, create(server.URL(""), "AWS_REGION", ""))
	})
}

func testCreate(t *testing.T, s objects.Store) {
	wantMissing(t, s, "dir/a")
	must(t, s.Create(t.Context(), "dir/a", []byte("first")))
	wantIs(t, s.Create(t.Context(), "dir/a", []byte("second")), objects.ErrConflict)
	wantIs(t, s.Create(t.Context(), "dir/a", []byte("first")), objects.ErrConflict)
	wantContent(t, s, "dir/a", "first")
	must(t, s.Create(t.Context(), "empty", nil))
	wantContent(t, s, "empty", "")
}

func testReplace(t *testing.T, s objects.Store) {
	must(t, s.Replace(t.Context(), "a", []byte("1"), ""))
	first := wantContent(t, s, "a", "1")
	must(t, s.Replace(t.Context(), "a", []byte("2"), first.Version))
	wantIs(t, s.Replace(t.Context(), "a", []byte("3"), first.Version), objects.ErrConflict)
	second := wantContent(t, s, "a", "2")
	must(t, s.Replace(t.Context(), "a", []byte("4"), second.Version))
	must(t, s.Replace(t.Context(), "a", []byte("5"), ""))
	wantContent(t, s, "a", "5")
	wantIs(t, s.Replace(t.Context(), "missing", []byte("1"), first.Version), objects.ErrConflict)
	wantMissing(t, s, "missing")
}

// testRace: exactly one of several concurrent conditional writes succeeds.
func testRace(t *testing.T, s objects.Store) {
	race := func(name string, write func(content []byte) error) objects.Object {
		var wins, winner atomic.Int64
		var writers sync.WaitGroup
		round := time.Now().String()
		for i := range int64(8) {
			writers.Go(func() {
				err := write(fmt.Append(nil, name, round, i))
				if err == nil {
					wins.Add(1)
					winner.Store(i)
				} else if !errors.Is(err, objects.ErrConflict) {
					t.Error(err)
				}
			})
		}
		writers.Wait()
		if wins.Load() != 1 {
			t.Fatalf("%d writers of %s have succeeded", wins.Load(), name)
		}
		return wantContent(t, s, name, string(fmt.Append(nil, name, round, winner.Load())))
	}
	for i := range 10 {
		name := fmt.Sprint("lease", i)
		created := race(name, func(content []byte) error { return s.Create(t.Context(), name, content) })
		time.Sleep(time.Millisecond)
		race(name, func(content []byte) error { return s.Replace(t.Context(), name, content, created.Version) })
	}
}

func testUpload(t *testing.T, s objects.Store) {
	content := randomText(partSize + 1000)
	for _, size := range []int{0, 300 << 10, partSize, len(content)} {
		must(t, s.Upload(t.Context(), "a", iotest.DataErrReader(strings.NewReader(content[:size])), 100))
		wantContent(t, s, "a", content[:size])
	}
	must(t, s.AbortUploads(t.Context(), "", time.Now().Add(time.Hour)))
}

func testFailedUpload(t *testing.T, s objects.Store) {
	must(t, s.Create(t.Context(), "old", []byte("kept")))
	for name, size := range map[string]int{"new": 10, "old": partSize + 10} {
		broken := io.MultiReader(strings.NewReader(strings.Repeat("x", size)), iotest.ErrReader(io.ErrUnexpectedEOF))
		wantIs(t, s.Upload(t.Context(), name, broken, 0), io.ErrUnexpectedEOF)
	}
	wantMissing(t, s, "new")
	wantContent(t, s, "old", "kept")
}

func listNames(t *testing.T, s objects.Store, prefix, after string) (names []string) {
	t.Helper()
	all, err := s.List(t.Context(), prefix, after)
	must(t, err)
	for _, o := range all {
		names = append(names, o.Name)
	}
	return names
}

func wantNames(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func testList(t *testing.T, s objects.Store) {
	wantNames(t, listNames(t, s, "", ""))
	names := []string{"a", "b-1/x", "b/1", "b/2/deep", "b/3", "c d/é+%20&=.rdb"}
	for _, name := range slices.Backward(names) {
		must(t, s.Create(t.Context(), name, []byte(name)))
	}
	wantNames(t, listNames(t, s, "", ""), names...)
	wantNames(t, listNames(t, s, "b", ""), names[1:5]...)
	wantNames(t, listNames(t, s, "b/", "b/1"), "b/2/deep", "b/3")
	wantNames(t, listNames(t, s, "b/", "b/10"), "b/2/deep", "b/3")
	wantNames(t, listNames(t, s, "b/", "b/3"))
	for prefix, want := range map[string][]string{"": {"b", "b-1", "c d"}, "b": {"2"}, "b/": {"2"}, "x/": nil} {
		dirs, err := s.Dirs(t.Context(), prefix)
		must(t, err)
		wantNames(t, dirs, want...)
	}
	listed, err := s.List(t.Context(), "c", "")
	must(t, err)
	opened := wantContent(t, s, names[5], names[5])
	if o := listed[0]; o.Size != opened.Size || o.Version != opened.Version || o.Modified.Sub(opened.Modified).Abs() > time.Second {
		t.Errorf("List has %+v, and Open has %+v", o, opened)
	}
}

// testPages: a page of S3 has 1000 entries.
func testPages(t *testing.T, s objects.Store) {
	var names, dirs []string
	for i := range 1003 {
		dirs = append(dirs, fmt.Sprintf("%04d", i))
		names = append(names, dirs[i]+"/x")
		must(t, s.Create(t.Context(), names[i], nil))
	}
	wantNames(t, listNames(t, s, "", names[0]), names[1:]...)
	got, err := s.Dirs(t.Context(), "")
	must(t, err)
	wantNames(t, got, dirs...)
}

func testDelete(t *testing.T, s objects.Store) {
	for _, name := range []string{"a", "b", "c"} {
		must(t, s.Create(t.Context(), name, nil))
	}
	must(t, s.Delete(t.Context()))
	must(t, s.Delete(t.Context(), "a", "missing", "c"))
	wantNames(t, listNames(t, s, "", ""), "b")
	must(t, s.Create(t.Context(), "a", nil))
}

func testAge(t *testing.T, s objects.Store) {
	time.Sleep(700 * time.Millisecond) // so that the write does not fall on a full second
	began := time.Now()
	must(t, s.Create(t.Context(), "a", nil))
	time.Sleep(2400 * time.Millisecond)
	if o := wantContent(t, s, "a", ""); o.Age < time.Second || o.Age > time.Since(began) {
		t.Errorf("the age is %v after %v", o.Age, time.Since(began))
	}
}

func testCancel(t *testing.T, s objects.Store) {
	must(t, s.Create(t.Context(), "a", nil))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := s.List(ctx, "", "")
	wantIs(t, err, context.Canceled)
	_, _, err = s.Open(ctx, "a")
	wantIs(t, err, context.Canceled)
	wantIs(t, s.Create(ctx, "b", nil), context.Canceled)
	wantIs(t, s.Delete(ctx, "a"), context.Canceled)
	wantNames(t, listNames(t, s, "", ""), "a")
}

// testAbortUploads leaves two uploads unfinished, and counts the requests that discard them.
func testAbortUploads(t *testing.T, server *objectstest.Server, s objects.Store) {
	began := time.Now()
	end := server.Inject(objectstest.Only("DELETE", objectstest.Outage()))
	for _, name := range []string{"mine/a", "other/b"} {
		broken := io.MultiReader(strings.NewReader(strings.Repeat("x", partSize)), iotest.ErrReader(io.ErrClosedPipe))
		wantIs(t, s.Upload(t.Context(), name, broken, 0), io.ErrClosedPipe)
	}
	end()
	later := time.Now().Add(time.Minute)
	for _, c := range []struct {
		prefix string
		before time.Time
		want   int
	}{{"", began.Add(-time.Minute), 0}, {"mine/", later, 1}, {"mine/", later, 0}, {"", later, 1}} {
		earlier := server.Requests()["DELETE"]
		must(t, s.AbortUploads(t.Context(), c.prefix, c.before))
		if got := server.Requests()["DELETE"] - earlier; got != c.want {
			t.Errorf("%+v: %d uploads were aborted", c, got)
		}
	}
}

func TestAbortUploads(t *testing.T) {
	simulate(t, func(w *world) { testAbortUploads(w.T, w.Server, w.store()) })
}
