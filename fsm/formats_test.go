package fsm_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// The directory testdata/rdb has what real servers wrote after they had run the lines of the file "commands", as far as they have
// these commands, and loaded rdbLibrary. NAME.rdb is the result of SAVE. NAME.dump has a line for each key of database 0, with the
// payload of DUMP in hexadecimal, and a line for FUNCTION DUMP.
const rdbLibrary = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"

type realServer struct {
	name    string
	version int    // of RDB
	digest  string // what its DEBUG DIGEST answered
}

func realServers() []realServer {
	return []realServer{
		{"redis-6.2", 9, "6ece3188cdbc6a599caec005b515c79516f72e11"},
		{"redis-7.2", 11, "6ece3188cdbc6a599caec005b515c79516f72e11"},
		{"valkey-8.0", 11, "6ece3188cdbc6a599caec005b515c79516f72e11"},
		{"redis-7.4", 12, "df585a2ac4f32e29b15bbb7b4683fae9c8838269"},
	}
}

func rdbData(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", "rdb", name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// payloads returns the keys and payloads of the server's file NAME.dump. That of FUNCTION DUMP has the key "functions".
func (s realServer) payloads(t testing.TB) (all [][2]string) {
	for line := range strings.Lines(string(rdbData(t, s.name+".dump"))) {
		key, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		payload, err := hex.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, [2]string{key, string(payload)})
	}
	return all
}

// logOfVersion returns a machine that has run the same commands as a server that writes a version of RDB.
func logOfVersion(t testing.TB, version int) *machinetest.Log {
	l := machinetest.NewLatestLog(t)
	for line := range strings.Lines(string(rdbData(t, "commands"))) {
		words := strings.Fields(line)
		switch {
		case words[0] == "SELECT":
			l.DB, _ = strconv.Atoi(words[1])
		case words[0] != "HPEXPIREAT" || version >= snapshot.VersionFieldDeadlines:
			l.Ask(words...)
		}
	}
	l.DB = 0
	if version >= snapshot.Version {
		l.Ask("FUNCTION", "LOAD", rdbLibrary)
	} else {
		l.Ask("XGROUP", "SETID", "stream", "group", "1-2") // forgets how many entries the group has read
	}
	return l
}

// logOfFile returns a machine that has loaded a file.
func logOfFile(t testing.TB, file []byte) *machinetest.Log {
	t.Helper()
	l := machinetest.NewLog(t)
	if err := l.M.Restore(bytes.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	l.Check()
	return l
}

// details returns what DEBUG DIGEST leaves out of the data of the file "commands".
func details(l *machinetest.Log) (text string) {
	for _, line := range []string{
		"HPEXPIRETIME timed FIELDS 3 z a m", "HPEXPIRETIME large:timed FIELDS 3 f g h", "XINFO STREAM stream", "XINFO GROUPS stream",
		"XPENDING stream group - + 10", "FUNCTION LIST WITHCODE", "HKEYS hash",
	} {
		text += line + "\n" + l.Ask(strings.Fields(line)...)
	}
	for key := range strings.FieldsSeq("text number wide intset set hash large:hash zset large:zset timed large:timed") {
		text += key + " " + l.Ask("OBJECT", "ENCODING", key)
	}
	return text
}

func requireSame(l *machinetest.Log, want *machinetest.Log) {
	l.T.Helper()
	if got, want := l.M.DebugDigest(), want.M.DebugDigest(); got != want {
		l.T.Errorf("got the digest %s, want %s", got, want)
	}
	if got, want := details(l), details(want); got != want {
		l.T.Errorf("got\n%s\nwant\n%s", got, want)
	}
	l.Check()
}

// addWhatPayloadsLack completes the data of the file "commands" after the keys of database 0 were restored.
func addWhatPayloadsLack(l *machinetest.Log) {
	l.Ask("PEXPIREAT", "text", "4102444800000")
	l.DB = 9
	l.Ask("SET", "other", "database")
	l.DB = 0
}

func restoreWords(key, payload string) []string {
	if key == "functions" {
		return []string{"FUNCTION", "RESTORE", payload, "REPLACE"}
	}
	return []string{"RESTORE", key, "0", payload, "REPLACE"}
}

// TestFormatsOfRealServers loads the files and the payloads that real servers have written.
func TestFormatsOfRealServers(t *testing.T) {
	t.Parallel()
	for _, s := range realServers() {
		t.Run(s.name, func(t *testing.T) {
			want := logOfVersion(t, s.version)
			loaded := logOfFile(t, rdbData(t, s.name+".rdb"))
			if got := loaded.M.DebugDigest(); got != s.digest {
				t.Errorf("got the digest %s, the server had %s", got, s.digest)
			}
			requireSame(loaded, want)

			restored := machinetest.NewLatestLog(t)
			for _, p := range s.payloads(t) {
				if got := restored.Ask(restoreWords(p[0], p[1])...); got != "+OK\n" || snapshot.PayloadVersion([]byte(p[1])) != s.version {
					t.Errorf("%s: got %s", p[0], got)
				}
			}
			addWhatPayloadsLack(restored)
			restored.Restart()
			requireSame(restored, want)
		})
	}
}

func payloadOf(version int, value string) string {
	b := binary.LittleEndian.AppendUint16([]byte(value), uint16(version))
	return string(binary.LittleEndian.AppendUint64(b, snapshot.Checksum(0, b)))
}

// TestFormatsBelowTheLevel: until all nodes know the later versions, they are refused with the earlier replies. The entries do not
// pass CheckItem here, as if a newer node had proposed them.
func TestFormatsBelowTheLevel(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelMigration-1))
	refused := func(want string, words ...string) {
		t.Helper()
		var out reply.Recorder
		l.Apply([]reply.Sink{&out}, l.ItemOf(words...))
		if out.String() != "-"+want+"\n" {
			t.Errorf("%q: got %s, want %s", words, out.String(), want)
		}
	}
	for _, s := range realServers()[1:] {
		for _, p := range s.payloads(t) {
			refused(errPayload, restoreWords(p[0], p[1])...)
			if value := p[1][:len(p[1])-10]; p[0] != "functions" && snapshot.Type(value[0]) > snapshot.TypeStreamListpacks2 {
				refused(errBadData, restoreWords(p[0], payloadOf(snapshot.Version, value))...)
			}
		}
	}
	refused(errBadData, restoreWords("module", payloadOf(snapshot.Version, "\x07"+moduleID+moduleParts))...)
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamRDBVersion, Value: "12"}))
	if l.Core().Settings().Data.RDBVersion != snapshot.Version || bytes.Contains(l.Image(), []byte(fsm.ParamRDBVersion)) {
		t.Errorf("the parameter %s exists below its level", fsm.ParamRDBVersion)
	}
}

func exportFile(l *machinetest.Log) []byte {
	l.T.Helper()
	e, err := l.M.Export()
	if err != nil {
		l.T.Fatal(err)
	}
	defer e.Release()
	var b bytes.Buffer
	if err := e.Write(&b, fsm.ExportOptions{}); err != nil {
		l.T.Fatal(err)
	}
	return b.Bytes()
}

// TestFormatsWritten exports and dumps the same data in each version. What the version has a place for must come back, and the rest
// must be reported. Raft's snapshots stay as they are.
func TestFormatsWritten(t *testing.T) {
	t.Parallel()
	headers := map[int]string{9: "REDIS0009", 10: "REDIS0010", 11: "REDIS0011", 12: "REDIS0012", 80: "VALKEY080"}
	lost := map[int]fsm.LeftOut{9: {FieldDeadlines: 4, Functions: 1}, 10: {FieldDeadlines: 4}, 11: {FieldDeadlines: 4}}
	for version, header := range headers {
		t.Run(header, func(t *testing.T) {
			l, want := logOfVersion(t, snapshot.VersionFieldDeadlines), logOfVersion(t, version)
			var reported fsm.LeftOut
			l.Config(fsm.ParamRDBVersion, strconv.Itoa(version))
			l.Restart()
			if image := l.Image(); !bytes.HasPrefix(image, []byte("REDIS0010")) || !bytes.Contains(image, []byte("redraft-fields")) {
				t.Errorf("the snapshot has changed: %.20q", image)
			}
			l.M.OnLeftOut(func(_ int, what fsm.LeftOut) {
				reported.FieldDeadlines += what.FieldDeadlines
				reported.Functions += what.Functions
			})
			file := exportFile(l)
			if !bytes.HasPrefix(file, []byte(header)) || bytes.Contains(file, []byte("redraft")) || reported != lost[version] {
				t.Errorf("the export has left out %+v: %q", reported, file)
			}
			requireSame(logOfFile(t, file), want)

			reported = fsm.LeftOut{}
			requireSame(copyByPayloads(l, version), want)
			if reported != (fsm.LeftOut{FieldDeadlines: lost[version].FieldDeadlines}) {
				t.Errorf("DUMP has left out %+v", reported)
			}
		})
	}
}

// copyByPayloads returns a machine that has got the data of the file "commands" from l, by DUMP in a version and RESTORE.
func copyByPayloads(l *machinetest.Log, version int) *machinetest.Log {
	to := machinetest.NewLatestLog(l.T)
	for _, key := range keySample(l, 1000) {
		payload, _ := machinetest.Bulk(l.Ask("DUMP", key))
		if got := to.Ask(restoreWords(key, payload)...); got != "+OK\n" || snapshot.PayloadVersion([]byte(payload)) != version {
			l.T.Errorf("%s: got %s for %q", key, got, payload)
		}
	}
	if version >= snapshot.Version {
		payload, _ := machinetest.Bulk(l.Ask("FUNCTION", "DUMP"))
		to.Ask(restoreWords("functions", payload)...)
	}
	addWhatPayloadsLack(to)
	return to
}

// TestFormatsVersion9 compares payloads with those of Redis 6.2, byte for byte.
func TestFormatsVersion9(t *testing.T) {
	t.Parallel()
	l := logOfVersion(t, 9)
	l.Config(fsm.ParamRDBVersion, "9")
	for _, p := range realServers()[0].payloads(t) {
		got, _ := machinetest.Bulk(l.Ask("DUMP", p[0]))
		if got[0] != p[1][0] {
			t.Errorf("%s: got type %d, want %d", p[0], got[0], p[1][0])
		}
		if slices.Contains([]string{"list", "hash", "zset"}, p[0]) && expanded(t, got) != expanded(t, p[1]) {
			t.Errorf("%s: got %q, want %q", p[0], got, p[1])
		}
	}
}

// expanded returns the first string in a payload, without compression.
func expanded(t *testing.T, payload string) string {
	r, typ, _ := snapshot.OpenPayload([]byte(payload))
	if typ == snapshot.TypeListQuicklist {
		_, _ = r.Length()
	}
	b, _, err := r.String()
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestFormatsManyDeadlines exports a large hash in which some fields have deadlines, while commands change it.
func TestFormatsManyDeadlines(t *testing.T) {
	t.Parallel()
	const fields = 3000
	deadlines := []string{"HPEXPIRETIME", "h", "FIELDS", strconv.Itoa(fields)}
	l := machinetest.NewLatestLog(t)
	for i := range fields {
		field := strconv.Itoa(i) + strings.Repeat("x", i%100/99*70_000)
		deadlines = append(deadlines, field)
		l.Ask("HSET", "h", field, "v")
		if i%3 == 0 {
			l.Ask("HPEXPIREAT", "h", strconv.Itoa(4e12+i*7919%1000), "FIELDS", "1", field)
		}
	}
	want := l.Ask(deadlines...)
	e, err := l.M.Export()
	if err != nil {
		t.Fatal(err)
	}
	defer e.Release()
	l.Ask("HPERSIST", "h", "FIELDS", "2", "0", "3")
	l.Ask("HDEL", "h", "6", "7")
	for _, e.Version = range []int{snapshot.VersionFieldDeadlines, snapshot.VersionValkey} {
		var b bytes.Buffer
		if err := e.Write(&b, fsm.ExportOptions{}); err != nil {
			t.Fatal(err)
		}
		if got := logOfFile(t, b.Bytes()).Ask(deadlines...); got != want {
			t.Errorf("version %d: the deadlines have changed", e.Version)
		}
	}
}

// TestFormatsModules reads a file of a node of Redis Cluster with a module: slots, a value of the module, and its data before and after
// the keys.
func TestFormatsModules(t *testing.T) {
	t.Parallel()
	file := rdbData(t, "redis-7.4-cluster-module.rdb")
	_, err := readKeys(file, false)
	want := fmt.Sprintf("at byte %d: data of the module type test__rdb", bytes.Index(file, []byte("\xf7\x81")))
	if !errors.Is(err, snapshot.ErrUnsupported) || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want one with %q", err, want)
	}
	got, err := readKeys(file, true)
	if err != nil || got.skipped != (snapshot.Skipped{Keys: 1, ModuleData: 2}) || got.db.Len() != 2 || got.db.Expires() != 0 {
		t.Errorf("with skipping: got %+v, error %v", got, err)
	}
	want = `key "document" holds a value of the module type test__rdb (type 7)`
	if len(got.reports) != 3 || !strings.Contains(got.reports[1], want) {
		t.Errorf("got the reports %q, want one with %q", got.reports, want)
	}
}
