//go:build linux

package upgrade

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestWriteBackups writes the files that TestOldBackups reads. It takes the same flags as TestWriteDirectories, but needs the binary. Run it
// once for each release, in a network namespace that has only loopback.
func TestWriteBackups(t *testing.T) { harness.Processes(t, testWriteBackups) }

func testWriteBackups(t *harness.T) {
	t.NeedsRealTime("earlier versions")
	if *writeVersion == "" {
		t.Skip("skipped without -directories.version, because it writes to testdata")
	}
	for shape, spread := range shapes {
		t.Run(shape, func(t *harness.T) {
			level := versionLevels[*writeVersion]
			w := backupWriter{
				directoryWriter: &directoryWriter{t: t, name: *writeVersion + "-" + shape, level: level, bin: *writeBinary},
				parts:           partsOf(level, spread),
				dir:             filepath.Join(t.TempDir(), "parts"),
			}
			w.write(spread)
		})
	}
}

// backupWriter fills a cluster like a directoryWriter, and makes it store that data in every way.
type backupWriter struct {
	*directoryWriter
	parts  []string
	dir    string // collects the parts
	nodes  []*harness.Node
	bucket *harness.Bucket
}

func (w *backupWriter) has(part string) bool { return slices.Contains(w.parts, part) }

func (w *backupWriter) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *backupWriter) write(spread bool) {
	if len(w.parts) == 0 {
		return
	}
	w.must(os.Mkdir(w.dir, 0o700))
	w.start(spread)
	w.fill()
	questions := w.questions()

	_, said, status := w.t.Execute(nil, w.bin, "backup", "--from", w.node.Addr, filepath.Join(w.dir, backupPart))
	if status != 0 {
		w.t.Fatal(said)
	}
	if w.has(archivePart) {
		time.Sleep(5 * time.Second) // by then, all groups have archived their entries
		w.must(os.CopyFS(filepath.Join(w.dir, archivePart), os.DirFS(w.liveArchive())))
	}
	if w.has(bucketPart) {
		w.download()
	}
	if w.has(undoPart) {
		w.flush()
	}
	w.pack(w.dir, filepath.Join(backups, w.name+".tar.bz2"), questions)
}

// liveArchive returns the directory to which the nodes archive.
func (w *backupWriter) liveArchive() string { return w.dir + "-archive" }

// start starts one node, or a sharded cluster of two.
func (w *backupWriter) start(spread bool) {
	args := harness.AvoidElections("--hash-max-listpack-entries", "8")
	if w.has(bucketPart) {
		w.bucket = w.t.StartBucket()
		recipient, identity := w.t.NewKey()
		key, err := os.ReadFile(identity)
		w.must(err)
		w.must(os.WriteFile(filepath.Join(w.dir, identityPart), key, 0o600))
		args = append(args, "--backup-url", w.bucket.URL("prod"), "--backup-recipients", recipient)
	}
	w.node = w.addNode(args)
	if spread {
		w.addNode(append(args, "--join", w.node.Addr))
		harness.AwaitVoters(w.t, w.node, 2)
		cluster := &harness.SpreadCluster{T: w.t, Nodes: w.nodes}
		cluster.Spread()
	}
	w.connect()
}

func (w *backupWriter) addNode(args []string) *harness.Node {
	p := w.t.NewNode("node"+strconv.Itoa(len(w.nodes)+1), slices.Clone(args)...)
	p.Bin = w.bin
	if w.has(archivePart) {
		dir := filepath.Join(w.liveArchive(), p.Name)
		w.must(os.MkdirAll(dir, 0o700))
		p.Args = append(p.Args, "--archive-dir", dir)
	}
	w.nodes = append(w.nodes, p)
	return p.Start().Ready()
}

func (w *backupWriter) fill() {
	w.data()
	w.scripts()
	w.do("ACL", "SETUSER", "bob", "on", "nopass", "%R~b*", "+get")
	if w.level >= 11 {
		w.safeguards()
		w.redis8()
		w.modules()
		w.switchFeedOn()
		w.writeOnce("first")
	}
	if w.level >= 12 {
		w.newerTypes()
	}
}

// download waits until the bucket has all writes, and copies its objects.
func (w *backupWriter) download() {
	now := time.Now().Unix()
	w.must(redistest.Poll(2*time.Minute, func() error {
		restorable, _ := w.node.InfoField("bucket_restorable_time") // an error gives 0
		seconds, _ := strconv.ParseInt(restorable, 10, 64)
		return harness.AtLeast(seconds, now+1)
	}))
	store := w.bucket.Store("prod")
	objects, err := store.List(w.t.Context(), "", "")
	w.must(err)
	for _, o := range objects {
		r, _, err := store.Open(w.t.Context(), o.Name)
		w.must(err)
		content, err := io.ReadAll(r)
		w.must(err)
		w.must(r.Close())
		path := filepath.Join(w.dir, bucketPart, o.Name)
		w.must(os.MkdirAll(filepath.Dir(path), 0o700))
		w.must(os.WriteFile(path, content, 0o600))
	}
}

// flush deletes all data, and copies the undo files.
func (w *backupWriter) flush() {
	w.do("FLUSHALL")
	time.Sleep(5 * time.Second) // by then, all groups have kept their files
	for _, p := range w.nodes {
		p.Kill()
		w.must(os.CopyFS(filepath.Join(w.dir, undoPart, p.Name, "undo"), os.DirFS(filepath.Join(p.Dir(), "undo"))))
	}
}
