package fsm_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
)

// withExtras sets redis-version 8.6, and gives a stream n messages of idempotent producers and n consumers with active times.
func withExtras(l *machinetest.Log, key string, n int) *machinetest.Log {
	l.Config(fsm.ParamRedisVersion, "8.6")
	l.Says("OK", "XGROUP CREATE "+key+" g $ MKSTREAM")
	l.Says("OK", "XCFGSET "+key+" IDMP-DURATION 9 IDMP-MAXSIZE 5000")
	for i := range n {
		l.Stamp++
		l.Ask("XADD", key, "IDMP", fmt.Sprint("p", i%3), fmt.Sprint("message:", i), "*", "f", "v")
		l.Ask("XREADGROUP", "GROUP", "g", fmt.Sprint("c", i), "STREAMS", key, []string{">", "0"}[i%2])
		l.Ask("XREADGROUP", "GROUP", "g", fmt.Sprint("c", i/2), "STREAMS", key, "0")
	}
	l.Ask("XADD", key, "IDMP", "p0", "message:0", "*", "f", "v")
	return l
}

func fullInfo(l *machinetest.Log, key string) string {
	return l.Ask("XINFO", "STREAM", key, "FULL", "COUNT", "0")
}

func wantInfo(l *machinetest.Log, key, field string, n int) {
	l.T.Helper()
	l.Says(fmt.Sprintf("%q\n  :%d\n", field, n), "XINFO STREAM "+key)
}

func TestStreamExtrasSurvive(t *testing.T) {
	t.Parallel()
	l := withExtras(machinetest.NewLatestLog(t), "s", 1500)
	want, size := fullInfo(l, "s"), l.Ask("MEMORY", "USAGE", "s")
	same := func(after string, l *machinetest.Log, key string) {
		t.Helper()
		l.Check()
		if fullInfo(l, key) != want || l.Ask("MEMORY", "USAGE", key) != size {
			t.Errorf("the stream differs after %s", after)
		}
	}
	if n := bytes.Count(l.Image(), []byte(keyspace.AuxStream)); n < 2 {
		t.Errorf("the snapshot has %d pieces", n)
	}
	l.Reload()
	same("a snapshot", l, "s")
	l.Says(":1", "COPY s c")
	l.Says(":1", "EXPIRE c 99")
	l.Says(":1", "PERSIST c")
	l.Says("OK", "RENAME c r")
	same("COPY and RENAME", l, "r")
	payload, _ := machinetest.Unquote(l.Ask("DUMP", "s"))
	l.Ask("RESTORE", "d", "0", payload)
	same("RESTORE", l, "d")
	l.Config(fsm.ParamRDBVersion, "13")
	for _, file := range [][]byte{l.Image(), exportFile(l)} {
		loaded, _, err := machinetest.LoadFile(t,
			fsm.LoadOptions{Now: l.Stamp, Settings: []fsm.Setting{{Name: fsm.ParamRedisVersion, Value: "8.6"}}}, file)
		if err != nil {
			t.Fatal(err)
		}
		same(string(file[:9]), loaded, "s")
	}
	to := machinetest.NewDataLog(l, 1)
	machinetest.MoveSlots(l, to, machinetest.SlotsOf("s"))
	same("a move", to, "s")
}

func TestStreamProducersExpire(t *testing.T) {
	t.Parallel()
	l := withExtras(machinetest.NewLatestLog(t), "s", 2500)
	before, written, used := l.Image(), l.BeginSnapshot(), l.State().Databases[0].DataBytes()
	l.Stamp = l.M.Due() - 1
	wantInfo(l, "s", "iids-tracked", 2500)
	l.Stamp++
	wantInfo(l, "s", "iids-tracked", 1500)
	l.Stamp += 5000
	wantInfo(l, "s", "iids-tracked", 1500-machinetest.ExpirePerEntry)
	l.Apply(nil)
	wantInfo(l, "s", "pids-tracked", 0)
	if freed := used - l.State().Databases[0].DataBytes(); freed < 2500*80 || l.M.Due() != 0 {
		t.Errorf("%d bytes were freed, and the next entry is due at %d", freed, l.M.Due())
	}
	l.Says(fmt.Sprint(l.Stamp), "XADD s IDMP p0 message:0 * f v")
	if !bytes.Equal(written(), before) {
		t.Error("a snapshot has changed while it was written")
	}
	l.Check()
}

func TestStreamExtrasMoveInPiecesAndEffects(t *testing.T) {
	t.Parallel()
	l := withExtras(machinetest.NewLatestLog(t), "s", 1200)
	to := machinetest.NewDataLog(l, 1)
	to.Stamp += 3600_000
	v := machinetest.BeginMove(l, to, machinetest.SlotsOf("s"))
	v.CatchUp("the pieces", "s")
	l.Stamp += 9000
	l.Ask("XADD", "s", "IDMPAUTO", "p", "*", "f", "v")
	l.Says("v", "XREADGROUP GROUP g new COUNT 2 CLAIM 5 STREAMS s >")
	wantInfo(l, "s", "iids-tracked", 201)
	if sent := v.CatchUp("expiry", "s"); sent > machinetest.SmallPage {
		t.Errorf("%d bytes were sent", sent)
	}
	v.Freeze().Give().Finish()
	to.Apply(nil)
	wantInfo(to, "s", "iids-tracked", 0)
	to.Check()
}

func TestStreamDumpVersions(t *testing.T) {
	t.Parallel()
	l := withExtras(machinetest.NewLatestLog(t), "s", 4)
	var lost int64
	l.M.OnLeftOut(func(_ int, what fsm.LeftOut) { lost += what.Producers })
	expect := func(key string, version int, typ byte, wantLost int64) {
		t.Helper()
		lost = 0
		payload, _ := machinetest.Unquote(l.Ask("DUMP", key))
		if got := snapshot.PayloadVersion([]byte(payload)); got != version || payload[0] != typ || lost != wantLost {
			t.Errorf("%s: got version %d, type %d, %d producers left out; want %d, %d, %d", key, got, payload[0], lost, version, typ, wantLost)
		}
	}
	l.Says("OK", "XGROUP CREATE plain g 0 MKSTREAM")
	expect("plain", 10, 19, 0)
	l.Says(":1", "XGROUP CREATECONSUMER plain g c")
	expect("plain", 11, 21, 0)
	l.Config(fsm.ParamRedisVersion, "7.0")
	expect("plain", 10, 19, 0)
	expect("s", 13, 26, 0)
	for version, typ := range map[int]byte{9: 15, 10: 19, 11: 21, 12: 21, 80: 21} {
		l.Config(fsm.ParamRDBVersion, strconv.Itoa(version))
		expect("s", version, typ, 3)
	}
}

// The payload is from Redis 8.6.3. Its IDs are in the year 2100, so that its records do not expire.
func TestStreamOfRedis86(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Config(fsm.ParamRedisVersion, "8.6")
	l.Ask("RESTORE", "s", "0", string(rdbData(t, "redis-8.6-stream.payload")))
	l.Says("4102444800000-1", "XADD s IDMP p one * other fields")
	l.Says("4102444800000-2", "XADD s IDMPAUTO p * long "+strings.Repeat("x", 3000)+" a 1")
	wantInfo(l, "s", "idmp-duration", 77)
	wantInfo(l, "s", "iids-duplicates", 2)
	l.Says("\"inactive\"\n    :-1", "XINFO CONSUMERS s g")
}

func TestStreamsBelowLevel9(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.LevelSizes))
	l.Ask("RESTORE", "s", "0", string(rdbData(t, "redis-8.6-stream.payload")))
	for _, line := range []string{"XADD s ACKED * f v", "XADD s IDMP p m * f v", "XADD s IDMPAUTO p * f v", "XREAD STREAMS s +"} {
		l.Says("Invalid stream ID", line)
	}
	l.Says("syntax error", "XTRIM s MAXLEN 0 KEEPREF")
	l.Says("syntax error", "XREADGROUP GROUP g c CLAIM 0 STREAMS s >")
	l.Says("long", "XREADGROUP GROUP g d STREAMS s >")
	if bytes.Contains(l.Image(), []byte(keyspace.AuxStream)) {
		t.Error("the snapshot has a field of level 9")
	}
}

func TestStreamWithWrongLength(t *testing.T) {
	t.Parallel()
	withLength := func(n string) string {
		return payloadOf(10, "\x13\x01"+rdbStrings(rdbID(5, 1))+rdbPack("1 0 1 f 0  2 0 0 a 4")+n+"\x05\x01\x05\x01\x00\x00\x01\x00")
	}
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.LevelSizes))
	l.Expect("Bad data", machine.Item("RESTORE", "s", "0", withLength("\x02")))
	l.Apply(nil, fsm.SetLevel(fsm.LevelRedis8))
	l.Expect("Bad data", machine.Item("RESTORE", "s", "0", withLength("\x00")))
	l.Expect("OK", machine.Item("RESTORE", "s", "0", withLength("\x02")))
	l.Says(":1", "XLEN s")
	l.Reload()
}

// Another server has decided what a duplicate is, whatever the records here say.
func TestStreamProducersOfAnotherServer(t *testing.T) {
	t.Parallel()
	loaded, _, err := machinetest.LoadFile(t, fsm.LoadOptions{Settings: []fsm.Setting{{Name: fsm.ParamRedisVersion, Value: "8.6"}}},
		machinetest.FileOfRedis(t, func(*snapshot.Writer) {}),
		"XADD s IDMP p m 4102444800000-1 f v", "XADD s IDMP p m 4102444800000-2 f v", "XADD s IDMP p forgotten * f v",
		"XADD t 5 f v", "XDEL t 5", "XSETID t 3")
	if err != nil {
		t.Fatal(err)
	}
	l := loaded
	wantInfo(l, "s", "length", 2)
	wantInfo(l, "s", "iids-tracked", 1)
	wantInfo(l, "s", "iids-duplicates", 1)
}

func TestStreamOptionsForReplicas(t *testing.T) {
	t.Parallel()
	for version, script := range map[string]string{
		"7.4": `XTRIM s MAXLEN 0 ACKED → XDEL s 5-0
			XCFGSET s IDMP-MAXSIZE 5; XADD s IDMP p m * f v; XADD s IDMP p m * f v → XADD s 1700000000000-0 f v`,
		"8.6": `XTRIM s MAXLEN 0 ACKED → XTRIM s MINID 5-1 ACKED
			XCFGSET s IDMP-MAXSIZE 5 → XCFGSET s IDMP-DURATION 100 IDMP-MAXSIZE 5
			XADD s IDMP p m * f v; XADD s IDMP p m * f v → MULTI; XADD s 1700000000000-0 f v; XIDMPRECORD s p m 1700000000000-0; EXEC`,
	} {
		l := machinetest.NewReplicationLog(t, fsm.Setting{Name: "repl-redis-version", Value: version})
		for i := range 5 {
			l.Ask("XADD", "s", strconv.Itoa(1+i), "f", "v")
		}
		l.Ask("XGROUP", "CREATE", "s", "g", "0")
		l.Ask("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
		l.Ask("XACK", "s", "g", "5")
		l.Sent()
		l.ExpectStream(`XACKDEL s g IDS 2 1 9 → MULTI; XACK s g 1-0; XDEL s 1-0; EXEC
			XDELEX s IDS 1 2 → XDEL s 2-0
			XDELEX s DELREF IDS 1 2 → XACK s g 2-0
			XTRIM s MAXLEN 2 DELREF → MULTI; XACK s g 3-0; XTRIM s MAXLEN 2; EXEC
			` + script)
	}
}
