package upgrade

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// backups has what each release has stored outside its data directory, in COMMIT-single.tar.bz2 for a cluster with one group and in
// COMMIT-spread.tar.bz2 for a sharded one. All parts of a file have the same data, which its "answers.json" describes.
//
// TestWriteBackups in backups_write_test.go writes the files.
var backups = harness.Repository + "/cmd/redraft/testdata/backups"

// The parts of a file in backups.
const (
	backupPart   = "backup.rdb"
	archivePart  = "archive" // has a directory for each node
	undoPart     = "undo"    // likewise. The last flush has deleted all data
	bucketPart   = "bucket"  // the objects at backup-url
	identityPart = "key.txt" // decrypts them
)

// partsOf returns the parts that a release can write.
func partsOf(level int, spread bool) (parts []string) {
	if level >= fsm.LevelGroups {
		parts = append(parts, backupPart)
	}
	if level >= fsm.LevelOnce || (level >= fsm.LevelGroups && !spread) {
		parts = append(parts, archivePart)
	}
	if level >= fsm.LevelOnce {
		parts = append(parts, undoPart)
	}
	if level >= fsm.LevelProduction {
		parts = append(parts, bucketPart)
	}
	return parts
}

// shapes are the kinds of clusters, as they appear in the names of the files, and whether they are sharded.
var shapes = map[string]bool{"single": false, "spread": true}

// TestOldBackups restores the backups, archives, undo files and buckets of all releases. The replies must be those of the old cluster.
func TestOldBackups(t *testing.T) {
	t.Parallel()
	for _, release := range harness.Releases() {
		for shape, spread := range shapes {
			for _, part := range partsOf(release.Level, spread) {
				t.Run(release.Commit+"-"+shape+"-"+part, func(t *testing.T) {
					harness.AlwaysSimulated(t, func(t *harness.T) { restoreOldBackup(t, release, shape, part) })
				})
			}
		}
	}
}

func restoreOldBackup(t *harness.T, release harness.Release, shape, part string) {
	dir := t.TempDir()
	questions, _ := unpack(t, filepath.Join(backups, release.Commit+"-"+shape+".tar.bz2"), dir)
	from := filepath.Join(dir, part)
	p := t.NewNode("node1")
	switch part {
	case backupPart:
		t.MustRun(p.RestoreArgs("--from", from)...)
	case archivePart:
		t.MustRun(p.RestoreArgs("--from", from, "--to-latest")...)
	case undoPart:
		file := filepath.Join(dir, "before.rdb")
		t.MustRun("export", "--dir", from, "--before-flush", "last", file)
		p.Args = append(p.Args, "--restore", file)
	case bucketPart:
		t.MustRun(p.RestoreArgs("--from", upload(t, from), "--to-latest", "--backup-identity", filepath.Join(dir, identityPart))...)
	}
	p.Start()
	if part == bucketPart && shapes[shape] { // it comes back sharded, with as many nodes as before
		t.NewNode("node2", "--join", p.Addr).Start()
	}
	p.Ready()
	redistest.Eventually(t, "the indexes to be built", func() error {
		info, err := p.Ask("INFO", "search")
		if err != nil {
			return err
		}
		return harness.ContainsEach(harness.AsText(info), "search_indexing:0")
	})
	raiseDefaults(questions, release.Level)
	compareRestored(t, p, questions)
}

// compareRestored is compareAnswers for a new cluster, which has its own feed, its own tokens, and its own order of keys and fields.
func compareRestored(t *harness.T, p *harness.Node, questions []question) {
	t.Helper()
	var exact, unordered []question
	for _, q := range questions {
		switch q.Command[0] {
		case "RAFT", "SCAN":
		case "HGETALL":
			unordered = append(unordered, q)
		default:
			exact = append(exact, q)
		}
	}
	compareAnswers(t, p, exact)
	for _, q := range unordered {
		got := harness.AsText(p.Must(q.Command...))
		if !slices.Equal(sortedWords(got), sortedWords(q.Answer)) {
			t.Errorf("%q returned\n%.2000s\nand from the old version\n%.2000s", q.Command, got, q.Answer)
		}
	}
}

func sortedWords(array string) []string {
	return slices.Sorted(strings.FieldsSeq(strings.Trim(array, "[]")))
}

// upload copies the files below dir to a new bucket, and returns their URL.
func upload(t *harness.T, dir string) (url string) {
	bucket := t.StartBucket()
	store, files := bucket.Store("prod"), os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		return store.Create(t.Context(), name, content)
	})
	if err != nil {
		t.Fatal(err)
	}
	return bucket.URL("prod")
}
