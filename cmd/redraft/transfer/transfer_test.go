package transfer

import (
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/snapshot/meter"
)

// The tests with servers are in cmd/redraft.

func TestParseURL(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Endpoint{
		"redis://host":                 {Host: "host", Port: "6379"},
		"redis://:p%40ss@host:1/0":     {Host: "host", Port: "1", Password: "p@ss"},
		"rediss://ann:secret@[::1]:2/": {Host: "::1", Port: "2", User: "ann", Password: "secret", Secure: true},
	} {
		if got, err := ParseURL(text); got != want || err != nil {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "host:6379", "http://host", "redis://:secret@host/3", "redis://:secret@host:x", "redis://:secret#@h"} {
		if _, err := ParseURL(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestParseEvent(t *testing.T) {
	t.Parallel()
	for _, m := range [][2]string{{"__keyevent@12__:set", "a@b__:c"}, {"__keyspace@12__:a@b__:c", "set"}} {
		if db, key, ok := parseEvent(m[0], m[1]); db != 12 || key != "a@b__:c" || !ok {
			t.Errorf("%q: got %d, %q, %v", m, db, key, ok)
		}
	}
	for _, channel := range []string{"__keyevent@x__:set", "__keyevent@-1__:set", "__keyother@1__:set"} {
		if _, _, ok := parseEvent(channel, "k"); ok {
			t.Errorf("%s counts as an event", channel)
		}
	}
}

func TestCompareKeyInfo(t *testing.T) {
	t.Parallel()
	const now, later = 1_000_000, 2_000_000
	for _, c := range []struct {
		from, to     keyInfo
		exact, equal bool
	}{
		{keyInfo{"set", later}, keyInfo{"set", later + 1}, true, false},
		{keyInfo{"set", later}, keyInfo{"set", later + 1}, false, true},
		{keyInfo{"set", later}, keyInfo{"set", later + clockSlack + 1}, false, false},
		{keyInfo{"set", later}, keyInfo{"set", 0}, false, false},
		{keyInfo{"set", now + 10}, keyInfo{}, true, true},
		{keyInfo{"set", now + 10}, keyInfo{"set", 0}, true, false},
		{keyInfo{"set", later}, keyInfo{}, true, false},
		{keyInfo{}, keyInfo{"set", 0}, true, false},
	} {
		if got := compareKeyInfo(c.from, c.to, c.exact, now); (got == "") != c.equal {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestNextID(t *testing.T) {
	t.Parallel()
	const most = "18446744073709551615"
	for id, want := range map[string]string{"5-0": "5-1", "5-" + most: "6-0", most + "-" + most: "", "x": ""} {
		if got := nextID(id); got != want {
			t.Errorf("after %s: got %q, want %q", id, got, want)
		}
	}
}

func TestKeySetIsLimited(t *testing.T) {
	t.Parallel()
	var s keySet
	long := strings.Repeat("k", keySetBytes/8)
	for db := range 7 {
		s.add(db, long)
		s.add(db, long)
	}
	if s.takeOverflow() || !s.filling() {
		t.Error("seven keys do not fit, or need not be taken")
	}
	s.add(7, long)
	if len(s.take()) != 7 || !s.takeOverflow() || s.takeOverflow() || s.filling() {
		t.Error("the eighth key is kept, or its loss is not reported once")
	}
}

func TestProgressLine(t *testing.T) {
	t.Parallel()
	var p progress
	p.bytes.Store(2e6)
	got := p.line("copying", meter.Reading{Done: 100, Total: 1000, Unit: "keys", Elapsed: 10 * time.Second})
	if want := "copying: 10% (100 keys of 1000 keys), about 1m30s left, 10 keys/s, 2.0 MB copied"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
