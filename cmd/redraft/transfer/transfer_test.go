package transfer

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

// The tests with servers are in cmd/redraft.

func TestParseURL(t *testing.T) {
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
	const most = "18446744073709551615"
	for id, want := range map[string]string{"5-0": "5-1", "5-" + most: "6-0", most + "-" + most: "", "x": ""} {
		if got := nextID(id); got != want {
			t.Errorf("after %s: got %q, want %q", id, got, want)
		}
	}
}

func TestKeySetIsLimited(t *testing.T) {
	var s keySet
	long := strings.Repeat("k", keySetBytes/8)
	for db := range 7 {
		s.add(db, long)
		s.add(db, long)
	}
	if s.takeOverflow() || !s.filling() {
		t.Error("seven keys do not fit, or need not be taken")
	}
	if s.add(7, long); len(s.take()) != 7 || !s.takeOverflow() || s.takeOverflow() || s.filling() {
		t.Error("the eighth key is kept, or its loss is not reported once")
	}
}

func TestProgressLine(t *testing.T) {
	var p progress
	p.begin("copying", 1000)
	for keys, want := range map[int64]string{
		0:    "copying: 0 of about 1000 keys, 0 keys/s",
		100:  "copying: 100 of about 1000 keys, 10 keys/s, about 1m31s left",
		1200: "copying: 1200 of about 1200 keys, 120 keys/s",
	} {
		if p.keys.Store(keys); p.line(p.began.Add(10*time.Second)) != want {
			t.Errorf("got %s, want %q", strconv.Quote(p.line(p.began.Add(10*time.Second))), want)
		}
	}
}
