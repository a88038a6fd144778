package migrator

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/snapshot"
)

func after(id string, offset int) string { return fmt.Sprint(id, " ", offset+1) }

func TestLoadAndStream(t *testing.T) {
	t.Parallel()
	const script, mark = "return(redis.call('incr','n'))", "abcdefghijabcdefghijabcdefghijabcdefghij"
	r := newRig(t, Settings{User: "user", Password: "secret"})
	s := r.accept("? -1")
	for _, want := range []string{"AUTH user secret", "REPLCONF listening-port 7", "REPLCONF capa eof capa psync2", "REPLCONF version 9.0.0"} {
		if !slices.Contains(s.heard, want) {
			t.Errorf("the handshake %q lacks %s", s.heard, want)
		}
	}
	s.say("+FULLRESYNC " + firstID + " 100\r\n")
	if got := s.next(); got != "" {
		t.Fatalf("got %q while the snapshot is prepared, want a newline", got)
	}
	rdb := rdbWith(func(w *snapshot.Writer) {
		w.Aux("repl-stream-db", []byte("3"))
		w.Aux("lua", []byte(script))
		w.Function([]byte("#!lua name=l\nredis.register_function('f', function() return 7 end)"))
		w.SelectDB(3)
		w.ExpireMS(0)
		w.Key(snapshot.TypeString, []byte("n"))
		w.Text("10")
		w.Key(snapshot.TypeString, []byte("large"))
		w.Text(strings.Repeat("x", 3*batchBytes))
	})
	stream := resp("EVALSHA "+lua.Digest([]byte(script))+" 0", "PERSIST n")
	stream += resp("APPEND large "+strings.Repeat("y", 3*batchBytes)) + "\n" + resp("PING")
	s.say("$EOF:" + mark + "\r\n" + rdb + mark + stream)
	s.awaitAck(100 + len(stream))
	r.expect(3, "GET n", `"11"`)
	r.expect(3, "STRLEN large", fmt.Sprint(":", 6*batchBytes))
	r.expect(3, "FCALL f 0", ":7")
}

func TestResumeAfterCutTransaction(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	s := r.streaming(0)
	whole, transaction := resp("SELECT 2", "INCR n"), resp("MULTI", "INCR n", "SELECT 5", "INCR n", "EXEC")
	s.say(whole + transaction[:len(transaction)-1])
	s.hangUp()
	offset := 100 + len(whole)
	s = r.accept(after(firstID, offset))
	r.expect(2, "GET n", `"1"`)
	s.say("+CONTINUE " + secondID + "\r\n" + transaction)
	offset += len(transaction)
	s.awaitAck(offset)
	r.expect(2, "GET n", `"2"`)

	r.deposed.Store(true)
	s.expectClosed()
	r.deposed.Store(false)
	r.migrator.Check()
	s = r.accept(after(secondID, offset))
	s.say("+CONTINUE\r\n" + resp("INCR n"))
	s.awaitAck(offset + len(resp("INCR n")))
	r.expect(5, "GET n", `"2"`)
	r.apply(fsm.LeaveSource(), nil)
	s.expectClosed()
}

func TestOnlyAppliedOffsetsAreAcknowledged(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	s := r.streaming(0)
	r.log.Lock()
	defer r.log.Unlock()
	s.say(resp("SET k v", "REPLCONF GETACK *"))
	s.awaitAck(100)
}

func TestRefusedProposalsAreReported(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	s := r.streaming(0)
	r.full.Store(true)
	s.say(resp("INCR n"))
	r.await("a problem", func() bool { _, problem := r.migrator.Link(); return strings.Contains(problem, "the disks are full") })
	r.full.Store(false)
	s.awaitAck(100 + len(resp("INCR n")))
	if up, problem := r.migrator.Link(); !up || problem != "" {
		t.Errorf("the link is up: %v, with the problem %q", up, problem)
	}
}

// TestLag: the lag grows while the snapshot is missing, while writes are not applied, and while the link is down.
func TestLag(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	lags := func() bool { return r.migrator.Lag() > 20*time.Millisecond }
	isLevel := func() bool { return r.migrator.Lag() == 0 }
	r.await("a lag without a snapshot", lags)
	s := r.streaming(0)
	r.await("no lag after the snapshot", isLevel)
	r.full.Store(true)
	s.say(resp("INCR n"))
	r.await("a lag while the write is refused", lags)
	r.full.Store(false)
	r.await("no lag after the write", isLevel)
	s.hangUp()
	r.await("a lag without a link", lags)
	r.deposed.Store(true)
	r.await("no lag at a follower", isLevel)
}

func TestCutSnapshotIsNotServed(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	answer := fullResync(firstID, rdbOf(3, batchBytes))
	s := r.accept("? -1")
	s.say(answer[:len(answer)-1])
	s.hangUp()
	s = r.accept("? -1")
	r.expect(0, "EXISTS k0", "-LOADING")
	s.say(fullResync(firstID, rdbOf(1, 1)))
	s.awaitAck(100)
	r.expect(0, "DBSIZE", ":1")
}

func TestSnapshotsThatStopTheMigration(t *testing.T) {
	t.Parallel()
	damaged := []byte(rdbOf(3, batchBytes))
	damaged[batchBytes/2]++
	for reason, rdb := range map[string]string{
		"checksum":                   string(damaged),
		"corrupt RDB":                rdbOf(2, 10)[:20],
		"database 16":                rdbWith(func(w *snapshot.Writer) { w.Aux("repl-stream-db", []byte("16")) }),
		`"function|load"`:            rdbWith(func(w *snapshot.Writer) { w.Function([]byte("no library")) }),
		"migration-skip-unsupported": rdbWithModule(),
	} {
		r := newRig(t, Settings{})
		r.accept("? -1").say(fullResync(firstID, rdb))
		r.expectStop(reason)
		r.expect(0, "DBSIZE", "-LOADING")
	}
}

func rdbWithModule() string {
	return rdbWith(func(w *snapshot.Writer) {
		w.Key(7, []byte("module"))
		w.Length(1 << 40) // its id
		w.Length(0)       // the end of its parts
		w.Key(snapshot.TypeString, []byte("k"))
		w.Text("v")
	})
}

func TestUnsupportedKeysAreCounted(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{SkipUnsupported: true})
	s := r.accept("? -1")
	s.say(fullResync(firstID, rdbWithModule()))
	s.awaitAck(100)
	r.expect(0, "DBSIZE", ":1")
	if r.machine.Source().Skipped != 1 {
		t.Errorf("the source is %+v", r.machine.Source())
	}
}

func TestModuleDataAreLeftOut(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	s := r.accept("? -1")
	s.say(fullResync(firstID, "REDIS0009\xf7\x01\x02\x02\x00"+"\x00\x01k\x01v"+"\xff\x00\x00\x00\x00\x00\x00\x00\x00"))
	s.awaitAck(100)
	r.expect(0, "DBSIZE", ":1")
}

// Some releases of Redis have left keys without elements behind. A replica passes over them.
func TestEmptyValuesAreLeftOut(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	s := r.accept("? -1")
	s.say(fullResync(firstID, rdbWith(func(w *snapshot.Writer) {
		for _, typ := range []snapshot.Type{snapshot.TypeListQuicklist, snapshot.TypeSet, snapshot.TypeZSet2, snapshot.TypeHash} {
			w.Key(typ, []byte("empty"))
			w.Length(0)
		}
		w.Key(snapshot.TypeString, []byte("k"))
		w.Text("v")
	})))
	s.awaitAck(100)
	r.expect(0, "DBSIZE", ":1")
}

func TestUnknownCommandStopsTheMigration(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	r.streaming(0).say(resp("INCR n", "MULTI", "INCR n", "GRAPH.QUERY k $ 1", "EXEC", "INCR n"))
	r.expectStop(`unknown command "GRAPH.QUERY"`)
	r.expect(0, "GET n", `"1"`)
	r.follow()
	r.streaming(2)
	r.expect(0, "DBSIZE", ":2")
}

func TestSourceThatComesBackEmpty(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	r.streaming(20).hangUp()
	s := r.accept(after(firstID, 100))
	s.say(fullResync(firstID, rdbOf(5, 1))) // the same history, so it has deleted keys
	s.awaitAck(100)
	s.hangUp()
	r.accept(after(firstID, 100)).say(fullResync(secondID, rdbOf(1, 1)))
	r.expectStop("the cluster keeps its 5 keys")
	r.apply(fsm.LeaveSource(), nil)
	r.expect(0, "DBSIZE", ":5")
}

func TestNonsenseEndsTheConnection(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	r.streaming(1).hangUp()
	for _, answer := range []string{
		"-NOMASTERLINK\r\n", "+\r\n", "$\r\n", "$5\r\n     \r\n", ":1\r\n", "+CONTINUE short\r\n", "+FULLRESYNC " + firstID + " -1\r\n",
		"+FULLRESYNC " + firstID + " 1\r\n-ERR BGSAVE failed\r\n", "+FULLRESYNC " + firstID + " 1\r\n$EOF:short\r\n",
		"+CONTINUE\r\nPING\r\n", "+CONTINUE\r\n*-1\r\n", "+CONTINUE\r\n*1\r\n$-1\r\n", "+CONTINUE\r\n*1\r\n$1\r\nPING\r\n",
		"+CONTINUE\r\n" + strings.Repeat("*", 2*bufferBytes),
	} {
		s := r.accept(after(firstID, 100))
		s.say(answer)
		s.expectClosed()
	}
	r.accept(after(firstID, 100)).say("+CONTINUE\r\n*1\r\n$9223372036854775807\r\n")
	r.expectStop("max-upload-bytes")
	r.expect(0, "DBSIZE", ":1")
}

func TestSilentSource(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	s := r.accept("? -1")
	r.configure(Settings{Timeout: 50 * time.Millisecond})
	s.hangUp()
	r.await("a timeout", func() bool { _, problem := r.migrator.Link(); return strings.Contains(problem, "repl-timeout") })
}

func TestSourceThatIsTheClusterItself(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	r.accept("? -1").say(fullResync(ownID, rdbOf(0, 0)))
	r.expectStop("is a replica of this cluster")

	r = newRig(t, Settings{})
	r.acceptOnly().say("$27\r\n# Raft\r\nraft_cluster_id:1\r\n\r\n")
	r.expectStop("is a redraft node")
}

func TestTransferEndsAtTheMark(t *testing.T) {
	t.Parallel()
	mark := strings.Repeat("ab", idLength/2-1) + "cd"
	data := "snapshot" + mark[:idLength-1] + "abab"
	for _, wrap := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader} {
		in := bufio.NewReader(wrap(strings.NewReader(data + mark + "stream")))
		got, err := io.ReadAll(wrap(&transfer{in: in, mark: []byte(mark)}))
		if rest, _ := io.ReadAll(in); err != nil || string(got) != data || string(rest) != "stream" {
			t.Errorf("got %q and then %q, error %v", got, rest, err)
		}
	}
}

// FuzzStream reads arbitrary bytes as a stream. The offset must never be behind the input's end.
func FuzzStream(f *testing.F) {
	f.Add(resp("SELECT 1", "MULTI", "SET k v IFEQ w", "XADD x MAXLEN = 1 KEEPREF 1 f v", "EXEC") + "\n")
	m := fsm.New()
	f.Fuzz(func(t *testing.T, stream string) {
		r := commandReader{in: bufio.NewReader(strings.NewReader(stream)), limit: 1 << 40}
		var commands fsm.ForeignStream
		for args, err := r.next(); err == nil; args, err = r.next() {
			items, _ := m.Translate(&commands, args)
			if err := m.CheckItem(fsm.SourcePosition{}.Apply(r.offset, commands.DB, items)); err != nil || r.offset > int64(len(stream)) {
				t.Fatalf("at offset %d: %v", r.offset, err)
			}
		}
	})
}

// rdbOfModules returns a snapshot with an index of RediSearch 2.0 over the numeric field n, and a JSON document.
func rdbOfModules() string {
	const index = "\xf7\x81\x7e\xdf\xe2\x9d\xd7\xb1\xd0\x11\x02\x01\x02\x01\x05\x02i\x00\x02\x40\x53" + // the name and the flags
		"\x02\x01\x05\x02n\x00\x02\x02\x02\x00\x02\x00" + // the field
		"\x05\x05HASH\x00\x02\x00\x02\x00\x02\x00\x02\x00\x02\x00\x04\x00\x00\x00\x00\x00\x00\xf0\x3f\x02\x00\x02\x00\x02\x00\x00"
	const document = "\x07\x01d\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x03[1]\x00"
	return "REDIS0009" + index + document + "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
}

func TestModules(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	s := r.accept("? -1")
	stream := resp("JSON.ARRAPPEND d $ 2", "_FT._ALIASADDIFNX a i", "HSET h n 1")
	s.say(fullResync(firstID, rdbOfModules()) + stream)
	s.awaitAck(100 + len(stream))
	r.expect(0, "JSON.GET d", `"[1,2]"`)
	r.expect(0, "FT.SEARCH a * LIMIT 0 0", "*1\n  :1")
	s.say(resp("_FT._CREATEIFNX shapes SCHEMA s HOLOGRAM"))
	r.expectStop(`"shapes"`)
}

func TestModulesNeedTheirLevel(t *testing.T) {
	t.Parallel()
	r := newRigAt(t, Settings{}, fsm.LevelModules-1)
	r.accept("? -1").say(fullResync(firstID, rdbOfModules()))
	r.expectStop("ReJSON-RL")
}
