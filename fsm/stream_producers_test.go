package fsm

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
)

// withExtras sets redis-version 8.6, and gives a stream n messages of idempotent producers and n consumers with active times.
func (l partsLog) withExtras(key string, n int) partsLog {
	l.config(ParamRedisVersion, "8.6")
	l.says("OK", "XGROUP CREATE "+key+" g $ MKSTREAM")
	l.says("OK", "XCFGSET "+key+" IDMP-DURATION 9 IDMP-MAXSIZE 5000")
	for i := range n {
		l.stamp++
		l.ask("XADD", key, "IDMP", fmt.Sprint("p", i%3), fmt.Sprint("message:", i), "*", "f", "v")
		l.ask("XREADGROUP", "GROUP", "g", fmt.Sprint("c", i), "STREAMS", key, []string{">", "0"}[i%2])
		l.ask("XREADGROUP", "GROUP", "g", fmt.Sprint("c", i/2), "STREAMS", key, "0")
	}
	l.ask("XADD", key, "IDMP", "p0", "message:0", "*", "f", "v")
	return l
}

func (l *testLog) fullInfo(key string) string {
	return l.ask("XINFO", "STREAM", key, "FULL", "COUNT", "0")
}

func (l partsLog) wantInfo(key, field string, n int) {
	l.t.Helper()
	l.says(fmt.Sprintf("%q\n  :%d\n", field, n), "XINFO STREAM "+key)
}

func TestStreamExtrasSurvive(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t).withExtras("s", 1500)
	want, size := l.fullInfo("s"), l.ask("MEMORY", "USAGE", "s")
	same := func(after string, l *testLog, key string) {
		t.Helper()
		l.check()
		if l.fullInfo(key) != want || l.ask("MEMORY", "USAGE", key) != size {
			t.Errorf("the stream differs after %s", after)
		}
	}
	if n := bytes.Count(l.image(), []byte(keyspace.AuxStream)); n < 2 {
		t.Errorf("the snapshot has %d pieces", n)
	}
	l.reload()
	same("a snapshot", l.testLog, "s")
	l.says(":1", "COPY s c")
	l.says(":1", "EXPIRE c 99")
	l.says(":1", "PERSIST c")
	l.says("OK", "RENAME c r")
	same("COPY and RENAME", l.testLog, "r")
	payload, _ := unquote(l.ask("DUMP", "s"))
	l.ask("RESTORE", "d", "0", payload)
	same("RESTORE", l.testLog, "d")
	l.config(ParamRDBVersion, "13")
	for _, file := range [][]byte{l.image(), l.exportFile()} {
		loaded, _, err := loadFile(t, LoadOptions{Now: l.stamp, Settings: []Setting{{ParamRedisVersion, "8.6"}}}, file)
		if err != nil {
			t.Fatal(err)
		}
		same(string(file[:9]), loaded, "s")
	}
	to := newDataLog(l, 1)
	moveSlots(l, to, slotsOf("s"))
	same("a move", to.testLog, "s")
}

func TestStreamProducersExpire(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t).withExtras("s", 2500)
	before, written, used := l.image(), l.view(), l.m.state.Databases[0].DataBytes()
	l.stamp = l.m.state.nextDue() - 1
	l.wantInfo("s", "iids-tracked", 2500)
	l.stamp++
	l.wantInfo("s", "iids-tracked", 1500)
	l.stamp += 5000
	l.wantInfo("s", "iids-tracked", 1500-expirePerEntry)
	l.apply(nil)
	l.wantInfo("s", "pids-tracked", 0)
	if freed := used - l.m.state.Databases[0].DataBytes(); freed < 2500*80 || l.m.state.nextDue() != 0 {
		t.Errorf("%d bytes were freed, and the next entry is due at %d", freed, l.m.state.nextDue())
	}
	l.says(fmt.Sprint(l.stamp), "XADD s IDMP p0 message:0 * f v")
	if !bytes.Equal(written(), before) {
		t.Error("a snapshot has changed while it was written")
	}
	l.check()
}

func TestStreamExtrasMoveInPiecesAndEffects(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t).withExtras("s", 1200)
	to := newDataLog(l, 1)
	to.stamp += 3600_000
	v := beginMove(l, to, slotsOf("s"))
	v.catchUp("the pieces", "s")
	l.stamp += 9000
	l.ask("XADD", "s", "IDMPAUTO", "p", "*", "f", "v")
	l.says("v", "XREADGROUP GROUP g new COUNT 2 CLAIM 5 STREAMS s >")
	l.wantInfo("s", "iids-tracked", 201)
	if sent := v.catchUp("expiry", "s"); sent > smallPage {
		t.Errorf("%d bytes were sent", sent)
	}
	v.freeze().give().finish()
	to.apply(nil)
	to.wantInfo("s", "iids-tracked", 0)
	to.check()
}

func TestStreamDumpVersions(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t).withExtras("s", 4)
	var lost int64
	l.m.OnLeftOut(func(_ int, what LeftOut) { lost += what.Producers })
	expect := func(key string, version int, typ byte, wantLost int64) {
		t.Helper()
		lost = 0
		payload, _ := unquote(l.ask("DUMP", key))
		if got := snapshot.PayloadVersion([]byte(payload)); got != version || payload[0] != typ || lost != wantLost {
			t.Errorf("%s: got version %d, type %d, %d producers left out; want %d, %d, %d", key, got, payload[0], lost, version, typ, wantLost)
		}
	}
	l.says("OK", "XGROUP CREATE plain g 0 MKSTREAM")
	expect("plain", 10, 19, 0)
	l.says(":1", "XGROUP CREATECONSUMER plain g c")
	expect("plain", 11, 21, 0)
	l.config(ParamRedisVersion, "7.0")
	expect("plain", 10, 19, 0)
	expect("s", 13, 26, 0)
	for version, typ := range map[int]byte{9: 15, 10: 19, 11: 21, 12: 21, 80: 21} {
		l.config(ParamRDBVersion, strconv.Itoa(version))
		expect("s", version, typ, 3)
	}
}

// The payload is from Redis 8.6.3. Its IDs are in the year 2100, so that its records do not expire.
func TestStreamOfRedis86(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.config(ParamRedisVersion, "8.6")
	l.ask("RESTORE", "s", "0", string(rdbData(t, "redis-8.6-stream.payload")))
	l.says("4102444800000-1", "XADD s IDMP p one * other fields")
	l.says("4102444800000-2", "XADD s IDMPAUTO p * long "+strings.Repeat("x", 3000)+" a 1")
	l.wantInfo("s", "idmp-duration", 77)
	l.wantInfo("s", "iids-duplicates", 2)
	l.says("\"inactive\"\n    :-1", "XINFO CONSUMERS s g")
}

func TestStreamsBelowLevel9(t *testing.T) {
	t.Parallel()
	l := partsLog{newLog(t)}
	l.apply(nil, SetLevel(LevelSizes))
	l.ask("RESTORE", "s", "0", string(rdbData(t, "redis-8.6-stream.payload")))
	for _, line := range []string{"XADD s ACKED * f v", "XADD s IDMP p m * f v", "XADD s IDMPAUTO p * f v", "XREAD STREAMS s +"} {
		l.says("Invalid stream ID", line)
	}
	l.says("syntax error", "XTRIM s MAXLEN 0 KEEPREF")
	l.says("syntax error", "XREADGROUP GROUP g c CLAIM 0 STREAMS s >")
	l.says("long", "XREADGROUP GROUP g d STREAMS s >")
	if bytes.Contains(l.image(), []byte(keyspace.AuxStream)) {
		t.Error("the snapshot has a field of level 9")
	}
}

func TestStreamWithWrongLength(t *testing.T) {
	t.Parallel()
	withLength := func(n string) string {
		return payloadOf(10, "\x13\x01"+rdbStrings(rdbID(5, 1))+rdbPack("1 0 1 f 0  2 0 0 a 4")+n+"\x05\x01\x05\x01\x00\x00\x01\x00")
	}
	l := partsLog{newLog(t)}
	l.apply(nil, SetLevel(LevelSizes))
	l.expect("Bad data", item("RESTORE", "s", "0", withLength("\x02")))
	l.apply(nil, SetLevel(LevelRedis8))
	l.expect("Bad data", item("RESTORE", "s", "0", withLength("\x00")))
	l.expect("OK", item("RESTORE", "s", "0", withLength("\x02")))
	l.says(":1", "XLEN s")
	l.reload()
}

// Another server has decided what a duplicate is, whatever the records here say.
func TestStreamProducersOfAnotherServer(t *testing.T) {
	t.Parallel()
	loaded, _, err := loadFile(t, LoadOptions{Settings: []Setting{{ParamRedisVersion, "8.6"}}}, fileOfRedis(t, func(*snapshot.Writer) {}),
		"XADD s IDMP p m 4102444800000-1 f v", "XADD s IDMP p m 4102444800000-2 f v", "XADD s IDMP p forgotten * f v",
		"XADD t 5 f v", "XDEL t 5", "XSETID t 3")
	if err != nil {
		t.Fatal(err)
	}
	l := partsLog{loaded}
	l.wantInfo("s", "length", 2)
	l.wantInfo("s", "iids-tracked", 1)
	l.wantInfo("s", "iids-duplicates", 1)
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
		l := newStreamLog(t, Setting{paramReplVersion, version})
		for i := range 5 {
			l.ask("XADD", "s", strconv.Itoa(1+i), "f", "v")
		}
		l.ask("XGROUP", "CREATE", "s", "g", "0")
		l.ask("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
		l.ask("XACK", "s", "g", "5")
		l.sent()
		l.expect(`XACKDEL s g IDS 2 1 9 → MULTI; XACK s g 1-0; XDEL s 1-0; EXEC
			XDELEX s IDS 1 2 → XDEL s 2-0
			XDELEX s DELREF IDS 1 2 → XACK s g 2-0
			XTRIM s MAXLEN 2 DELREF → MULTI; XACK s g 3-0; XTRIM s MAXLEN 2; EXEC
			` + script)
	}
}
