package upgrade

import (
	"archive/tar"
	"bytes"
	"compress/bzip2"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// directories has data directories that earlier versions have written. The files have names of the form VERSION-STORE-CONTENT.tar.bz2.
// CONTENT is "log" if all data is in the log, and "snapshot" if the last action was a snapshot. Since level 5 there are also "spread-log"
// and "spread-snapshot", which directories_spread_test.go describes. Each archive contains the directory as "data". Its file "answers.json"
// has commands, and the old version's replies to them.
//
// TestWriteDirectories in directories_write_test.go writes the archives.
var directories = harness.Repository + "/cmd/redraft/testdata/directories"

// These are names that earlier versions have written to logs and snapshots. They are part of the formats, so they must not
// change.
var (
	loggedNames = []string{"redraft-parameters", "redraft-node", "redraft-forget", "redraft-digest", "redraft-transaction",
		"redraft-evict", "redraft-starved", "redraft-user", "redraft-deluser", "redraft-users", "redraft-blocking",
		"redraft-unblock", "redraft-drop", "redraft-script", "redraft-keep-script"}
	loggedSinceLevel1 = []string{"redraft-level", "redraft-nospace"}
	loggedSinceLevel3 = []string{"redraft-away", "redraft-return"}
	loggedSinceLevel4 = []string{"redraft-part", "redraft-run-parts", "redraft-start-replication", "redraft-ping-replicas", "redraft-follow",
		"redraft-unfollow", "redraft-cut-over", "redraft-source-load", "redraft-source-apply", "redraft-source-stream", "redraft-source-stop"}
	loggedSinceLevel8 = []string{"redraft-limited", "\x05grows", "\x06writes", "\x05other"} // and the classes of parts
	loggedIfSpread    = []string{"redraft-map", "redraft-shared", "redraft-pass-on", "redraft-move-leave", "redraft-move-freeze",
		"redraft-move-abort", "redraft-move-give", "redraft-move-drop", "redraft-move-arrive", "redraft-move-take",
		"redraft-move-cancel", "redraft-move-keys", "redraft-move-fence", "redraft-deleted"}
	// Since level 8. A record begins with its kind, and the length and the name of its key.
	recordsIfSpread = []string{"redraft-move-records", "\x03\x0f{pieces}effects", "\x04\x0e{pieces}string", "\x05\x0c{pieces}list",
		"\x06\x0b{pieces}set", "\x07\x12{pieces}sorted set", "\x08\x0c{pieces}hash", "\x09\x11{pieces}deadlines",
		"\x0a\x0e{pieces}stream", "\x0b\x0e{pieces}stream", "\x0c\x0e{pieces}stream"}

	snapshotNames = []string{"redraft-format", "redraft-index", "redraft-term", "redraft-clock", "redraft-seed", "redraft-expired",
		"redraft-evicted", "redraft-digest", "redraft-parameter-maxmemory", "redraft-user-default", "redraft-node-",
		"redraft-waiting", "redraft-recent", "redraft-script", "redraft-fields"}
	snapshotSinceLevel1 = []string{"redraft-level", "redraft-skipped", "redraft-library"}
	snapshotSinceLevel4 = []string{"redraft-replication", "redraft-source"}
	snapshotSinceLevel5 = []string{"redraft-shared"}
	snapshotSinceLevel6 = []string{"redraft-parameter-migration-one-shard"}
	snapshotSinceLevel8 = []string{"redraft-upload", "redraft-part", "Lreturn 'loaded'", "Ereturn 'read'"}
	snapshotSinceLevel9 = []string{"redraft-stream", "redraft-parameter-redis-version", "redraft-parameter-rename-command", "CLAIM"}
	snapshotIfSpread    = []string{"redraft-map", "redraft-shared", "redraft-ownership"}

	loggedSinceLevel12   = []string{"large once", "redraft-locate", "CF.INSERT", "TS.CREATERULE", "VADD", "FT.SYNUPDATE"}
	snapshotSinceLevel11 = []string{"redraft-changes", "redraft-tokens"}
	snapshotSinceLevel12 = []string{"redraft-user-worker", "redraft-zone-", "redraft-machine-", "redraft-parameter-preferred-leaders",
		"redraft-index-cache"}

	// Since level 10. A snapshot has the name of a module's type as a number, which follows the key.
	loggedModules         = []string{"JSON.SET", "BF.INSERT", "FT.CREATE"}
	loggedModulesIfSpread = []string{"redraft-drop-indexes", "\x0e\x0c{pieces}json", "\x0e\x0e{pieces}filter", "ReJSON-RL", "MBbloom--"}
	snapshotModules       = []string{"redraft-indexes", "redraft-index-content", "{10}json\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03",
		"{10}scaled\x81\x30\x16\xe5\xa2\x89\xbe\xf8\x04"}
)

// versionLevels has the newest feature level of each version that has written directories. A version is named by its commit,
// or by its level if no release has that level.
var versionLevels = map[string]int{"c8b68ba": 0, "7c9d3ee": 2, "85db3f2": 3, "71d2e91": 4, "1fcac00": 5, "level6": 6, "level7": 7,
	"level8": 8, "level9": 9, "level10": 10, "469785a3": 11, "debbec15": 12}

var directoriesSeed = flag.Int("directories.seed", 0, "1 to 6 chooses a sixth of the old data directories; 0 means a random one")

// question is a command and its reply, in the form that asText returns.
type question struct {
	Command []string `json:"command"`
	Answer  string   `json:"answer"`
}

// TestOldDirectories opens each of the old data directories with this version. The replies must be those of the old version.
// The short form opens a sixth of the directories.
func TestOldDirectories(t *testing.T) {
	t.Parallel()
	archives, err := filepath.Glob(filepath.Join(directories, "*.tar.bz2"))
	want := 0
	for _, level := range versionLevels {
		want += 4
		if level >= 5 { // 2 stores with 2 or 4 contents
			want += 4
		}
	}
	if err != nil || len(archives) != want {
		t.Fatalf("found %d archives, want %d (error %v)", len(archives), want, err)
	}
	if !harness.UpgradeTests() {
		archives = sampleArchives(t, archives)
	}
	for _, archive := range archives {
		name := strings.TrimSuffix(filepath.Base(archive), ".tar.bz2")
		t.Run(name, func(t *testing.T) { harness.Simulated(t, func(t *harness.T) { openOldDirectory(t, name, archive) }) })
	}
}

// sampleArchives returns a sixth of the archives: for every third version and content, the archive of one store. The stores take turns. The
// seeds 1 to 6 together cover all archives.
func sampleArchives(t *testing.T, archives []string) (chosen []string) {
	seed := *directoriesSeed
	if seed == 0 {
		seed = 1 + rand.N(6)
	}
	t.Logf("-directories.seed %d; REDRAFT_UPGRADE=1 opens all directories", seed)
	pairs := 0
	for _, archive := range archives {
		dir, name := filepath.Split(archive)
		version, content, found := strings.Cut(name, "-wal-")
		if !found {
			continue
		}
		pairs++
		if (pairs+seed)%3 != 0 {
			continue
		}
		if (pairs+versionLevels[version]+seed)%2 == 0 {
			archive = dir + version + "-boltdb-" + content
		}
		chosen = append(chosen, archive)
	}
	return chosen
}

func openOldDirectory(t *harness.T, name, archive string) {
	version, rest, _ := strings.Cut(name, "-")
	_, content, _ := strings.Cut(rest, "-")
	p := t.NewNode("node1")
	questions, files := unpack(t, archive, p.Dir())
	checkNames(t, files, version, content)
	raiseDefaults(questions, versionLevels[version])
	p.Start().Ready()
	compareAnswers(t, p, questions)
	p.Must("SET", "number", "42") // writes the value that the key already has
	p.Must("RAFT", "SNAPSHOT")
	p.Stop()
	p.Start().Ready() // this start reads the snapshot that this version has written
	compareAnswers(t, p, questions)
	if strings.HasPrefix(content, "spread") {
		finishGathering(t, p)
		compareAnswers(t, p, questions)
	}
}

// raiseDefaults changes the answers of a version whose default for lua-max-steps rises with the feature level.
func raiseDefaults(questions []question, level int) {
	for i, q := range questions {
		if level < fsm.LevelSizes && slices.Contains(q.Command, "lua-max-steps") {
			questions[i].Answer = strings.Replace(q.Answer, "100000000", "500000000", 1)
		}
	}
}

func compareAnswers(t *harness.T, p *harness.Node, questions []question) {
	t.Helper()
	if len(questions) < 20 {
		t.Errorf("the archive has %d commands, want at least 20", len(questions))
	}
	redistest.Eventually(t, "all groups to answer", func() error {
		_, err := p.Ask("DBSIZE")
		return err
	})
	for _, q := range questions {
		if slices.Contains(q.Command, "lua-max-steps") {
			redistest.Eventually(t, "lua-max-steps to rise", func() bool { return harness.AsText(p.Must(q.Command...)) == q.Answer })
		}
		got, err := answerTo(p, q.Command)
		if err != nil {
			t.Errorf("%q: %v", q.Command, err)
		} else if got != q.Answer {
			t.Errorf("%q returned\n%.2000s\nand from the old version\n%.2000s", q.Command, got, q.Answer)
		}
	}
}

// answerTo returns the reply to a question. For RAFT CHANGES it returns all changes after the cursor.
func answerTo(p *harness.Node, words []string) (string, error) {
	if !strings.HasPrefix(strings.Join(words, " "), "RAFT CHANGES") {
		answer, err := p.Ask(words...)
		return harness.AsText(answer), err
	}
	var changes []any
	for words = slices.Clone(words); ; {
		answer, err := p.Ask(words...)
		if err != nil {
			return "", err
		}
		parts := answer.([]any)
		words[2] = parts[0].(string)
		changes = append(changes, parts[1].([]any)...)
		if harness.AsText(parts[2]) == "current" {
			return harness.AsText(changes), nil
		}
	}
}

// checkNames checks that a directory contains every name that its version can write. Otherwise the test would not cover all of
// them.
func checkNames(t *harness.T, contents map[string][]byte, version, content string) {
	t.Helper()
	var files [][]byte
	for path, b := range contents {
		if strings.HasSuffix(content, "snapshot") == strings.Contains(path, "snapshots") {
			files = append(files, b)
		}
	}
	byLevel := [][]string{loggedNames, loggedSinceLevel1, nil, loggedSinceLevel3, loggedSinceLevel4, 8: loggedSinceLevel8, 10: loggedModules,
		11: {"redraft-once"}, 12: loggedSinceLevel12}
	switch content {
	case "snapshot":
		byLevel = [][]string{snapshotNames, snapshotSinceLevel1, nil, nil, snapshotSinceLevel4, snapshotSinceLevel5, snapshotSinceLevel6,
			8: snapshotSinceLevel8, 9: snapshotSinceLevel9, 10: snapshotModules, 11: snapshotSinceLevel11, 12: snapshotSinceLevel12}
	case "spread-log":
		byLevel = [][]string{5: loggedIfSpread, 8: recordsIfSpread, 9: {"\x0d\x0e{pieces}stream"}, 10: loggedModulesIfSpread,
			11: {"redraft-once", "redraft-move-tokens"},
			12: {"redraft-propose-part", "redraft-deliver", "redraft-trim-outbox", "redraft-pause-messages", "redraft-resume-messages",
				"redraft-void-ticket"}}
	case "spread-snapshot":
		byLevel = [][]string{5: snapshotIfSpread, 10: snapshotModules, 11: snapshotSinceLevel11,
			12: {"redraft-cross-group", "redraft-ticket-horizon", "redraft-index-cache"}}
	}
	for _, name := range slices.Concat(byLevel[:min(len(byLevel), versionLevels[version]+1)]...) {
		if !slices.ContainsFunc(files, func(b []byte) bool { return bytes.Contains(b, []byte(name)) }) {
			t.Errorf("the %s does not contain the name %s", content, name)
		}
	}
}

// unpack extracts the data directory of an archive to dir, and returns the commands with their replies, and the contents of the files
// as writeSparse returns them.
func unpack(t *harness.T, archive, dir string) (questions []question, files map[string][]byte) {
	t.Helper()
	files = map[string][]byte{}
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for in := tar.NewReader(bzip2.NewReader(f)); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return questions, files
		} else if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, strings.TrimPrefix(filepath.Clean(h.Name), "data"))
		switch {
		case h.Name == "answers.json":
			err = json.NewDecoder(in).Decode(&questions)
		case h.Typeflag == tar.TypeDir:
			err = os.MkdirAll(path, 0o700)
		case h.Typeflag == tar.TypeLink: // a flush keeps segments for its undo
			err = os.Link(filepath.Join(dir, strings.TrimPrefix(filepath.Clean(h.Linkname), "data")), path)
		default:
			files[h.Name], err = writeSparse(path, in, h.Size)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// writeSparse writes a file of size bytes with holes for long runs of zeros, and returns the content without the holes. A segment of a log
// has up to 64 MB of zeros.
func writeSparse(path string, r io.Reader, size int64) (used []byte, err error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	const pieceSize = 64 << 10
	var pieces [][]byte
	buffer, zeros := make([]byte, pieceSize), make([]byte, pieceSize)
	for offset := int64(0); offset < size; offset += pieceSize {
		piece := buffer[:min(pieceSize, size-offset)]
		_, err = io.ReadFull(r, piece)
		if err != nil {
			return nil, err
		}
		if bytes.Equal(piece, zeros[:len(piece)]) {
			continue
		}
		_, err = f.WriteAt(piece, offset)
		if err != nil {
			return nil, err
		}
		pieces = append(pieces, slices.Clone(piece))
	}
	return bytes.Join(pieces, nil), f.Truncate(size)
}

// finishGathering lets the stalled move of an old directory finish.
func finishGathering(t *harness.T, p *harness.Node) {
	t.Helper()
	c := &harness.SpreadCluster{T: t, Nodes: []*harness.Node{p}}
	if groups := c.Groups(); len(groups) != 2 || !groups[1].Slots.Has(harness.KeySlot(ballastTag)) {
		t.Fatalf("the move is not in progress: %v", groups)
	}
	c.Admin("CONFIG", "SET", "cluster-move-rate", "0")
	c.Settle()
	if groups := c.Groups(); len(groups) != 1 {
		t.Errorf("the cluster has not gathered: %v", groups)
	}
}

// TestNamesNotInOldDirectories checks the items that writeSpread cannot leave in a log. They need a failure at the right moment, or are
// deleted with their group.
func TestNamesNotInOldDirectories(t *testing.T) {
	for name, item := range map[string][]byte{"redraft-move-retake": fsm.Retake(fsm.Attempt{}), "redraft-move-seal": fsm.Seal(),
		"redraft-forget-group": fsm.ForgetGroup(1, true), "redraft-cancel-part": fsm.CancelPop(fsm.TransactionID{})} {
		if !bytes.Contains(item, []byte(name)) {
			t.Errorf("the item %q does not contain the name %s", item, name)
		}
	}
}

// ballastTag is the hash tag of keys that need several items to move. So a low cluster-move-rate stalls their attempt.
const ballastTag = "{ballast}"
