package server

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// TestMigrateFieldDeadlines: MIGRATE keeps the deadlines of fields if rdb-version has a place for them.
func TestMigrateFieldDeadlines(t *testing.T) {
	target := start(t)
	from, to := start(t).dial(), target.dial()
	for version, want := range map[string]string{"10": "-1", "12": "4102444800000", "80": "4102444800000"} {
		from.expect("config set rdb-version "+version, "+OK")
		from.expect("hset h f v g w", ":2")
		from.do("hpexpireat h 4102444800000 fields 1 f")
		from.expect("migrate "+strings.Replace(target.addr, ":", " ", 1)+" h 0 60000 replace", "+OK")
		if got := to.do("hpexpiretime h fields 1 f"); !strings.Contains(got, ":"+want) {
			t.Errorf("version %s: got the deadline %q, want %s", version, got, want)
		}
	}
}

// TestWarnLeftOut: each kind of loss is logged, but not for every key.
func TestWarnLeftOut(t *testing.T) {
	var log bytes.Buffer
	warn := warnLeftOut(slog.New(slog.NewTextHandler(&log, nil)))
	warn(10, fsm.LeftOut{FieldDeadlines: 3})
	warn(9, fsm.LeftOut{FieldDeadlines: 4, Functions: 2})
	if got := log.String(); strings.Count(got, "\n") != 2 || !strings.Contains(got, "deadlines=3") || !strings.Contains(got, "libraries=2") {
		t.Errorf("got the log\n%s", got)
	}
}
