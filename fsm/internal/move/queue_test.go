package move

import (
	"reflect"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/internal/types/strings"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
)

// busyString returns a database with the string k, and a function that records a change of it.
func busyString(t *testing.T, q *Queue, size int) (db *keyspace.Database, change func()) {
	table, err := command.NewTable(strings.Commands()...)
	if err != nil {
		t.Fatal(err)
	}
	db, r, key := keyspace.New(1), NewRecorder(q, table), []byte("k")
	db.PutRaw(key, make([]byte, size), 0)
	return db, func() {
		r.Begin()
		r.Changed(key)
		r.End(&Cause{State: &call.State{Databases: []*keyspace.Database{db}, Level: 8}, Parameters: &call.Parameters{HLLSparse: 3}, Clock: 5,
			Command: arguments{[]byte("append"), key, nil}})
	}
}

func TestBacklogIsBounded(t *testing.T) {
	for _, limit := range []struct{ backlog, key int64 }{{5000, 1 << 20}, {MaxBacklog, 2000}} {
		q, most := NewQueue(false), int64(0)
		q.maxBacklog = limit.backlog
		db, change := busyString(t, q, int(limit.key))
		for range 500 {
			change()
			most = max(most, q.Backlog())
		}
		if tasks, cost, _ := q.Pending(db); most < 4000 || most > limit.backlog || q.Backlog() != 0 || tasks != 1 || cost < limit.key {
			t.Errorf("%v: the backlog has reached %d and is %d; %d tasks cost %d", limit, most, q.Backlog(), tasks, cost)
		}
	}
}

func TestRoundsEndAlthoughAKeyIsAlwaysBusy(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		q := NewQueue(false)
		db, change := busyString(t, q, 10_000)
		q.Resend([]byte("k"))
		for range 100 {
			p := NewPage(1000)
			q.Fill(db, p)
			_, _, _, _ = p.Close()
			change()
			if replaced {
				q.Resend([]byte("k"))
			}
		}
		if q.Rounds() < 10 {
			t.Errorf("replaced %v: %d rounds", replaced, q.Rounds())
		}
	}
}

// Fill runs under the machine's lock, so it must leave a large element to Close. The key may be gone by then.
func TestLargeElementIsReadWithoutTheLock(t *testing.T) {
	q := NewQueue(false)
	p := NewPage(1000)
	db := keyspace.New(1)
	key := []byte("k")
	h := value.NewHash(db.Memory())
	h.Set(key, make([]byte, 50_000), value.HashLimits{})
	db.PutHash(key, h, 0)
	q.Resend(key)
	q.Fill(db, p)
	if len(p.records) > 1000 {
		t.Errorf("Fill has copied %d bytes", len(p.records))
	}
	db.PutRaw(key, nil, 0)
	db.FreeAll()
	q.Resend(key)
	_, _, records, _ := p.Close()
	target := Target{DB: keyspace.New(1), Slots: new(slots.All())}
	if _, ok := target.Load(records); !ok || target.DB.Len() != 1 {
		t.Error("the key has not arrived")
	}
}

func TestFormatOfEffects(t *testing.T) {
	q, p := NewQueue(false), NewPage(1000)
	db, change := busyString(t, q, 2000)
	change()
	q.Fill(db, p)
	const want = "\x03\x01k\x1a\x00\x00\x00\x00\x00\x00\x00" + // effects
		"\x08\x00\x00\x00\x00\x00\x00\x00\x00\x00\x03\x00" + // settings
		"\x05\x0c\x00\x03\x06append\x01k\x00" + // clock and item
		"\x02\x01k\x05\x00\x00\x00\x00\x00\x00\x00\x8b\x10\x00\x00\x00" // check
	if string(p.records) != want {
		t.Errorf("got %q", p.records)
	}
}

// A parameter that changes what a command stores must travel with the effects.
func TestSettingsHaveAllParameters(t *testing.T) {
	var all call.Parameters
	n := int64(0)
	var fill func(v reflect.Value)
	fill = func(v reflect.Value) {
		for field, f := range v.Fields() {
			switch field.Name {
			case "ActiveExpire", "Eviction", "RDBVersion", "RDBVersionSet", "ReplicaVersion":
			case "Version", "Listpack": // SetVersion sets them
			case "AccessExpired", "NestedExpire": // no effect is recorded with the first, and no command with effects reads the second
			case "ImportMode": // it changes only reads, and writes that record no effect
			default:
				n--
				if f.Kind() == reflect.Struct {
					fill(f)
				} else {
					f.SetInt(n)
				}
			}
		}
	}
	fill(reflect.ValueOf(&all).Elem())
	all.SetVersion(dialect.Redis86)
	s, p := settingsOf(call.LevelRedis8, &all), NewPage(0)
	s.addTo(p)
	if got := readSettings(new(wire.NewReader(p.records))); got != (settings{call.LevelRedis8, all}) {
		t.Errorf("got %+v, want %+v", got.parameters, all)
	}
}
