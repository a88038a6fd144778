package fsm_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

const errDisksFull = "MISCONF the disks of the nodes are nearly full, so commands that need space are refused. " +
	"Delete data or free disk space: INFO persistence names the nodes"

// TestNeedsSpace checks which items need disk space, and so are refused when the disks are nearly full: all that
// may make the data larger.
func TestNeedsSpace(t *testing.T) {
	t.Parallel()
	m := fsm.New()
	item := func(command string) []byte {
		var args [][]byte
		for word := range strings.FieldsSeq(command) {
			args = append(args, []byte(word))
		}
		return logitem.Append(nil, 0, args)
	}
	set, del := item("SET a b"), item("DEL a")
	script := fsm.ForScript("default", item("EVAL return 0"))
	for _, c := range []struct {
		name string
		item []byte
		want bool
	}{
		{"SET", set, true},
		{"COPY", item("COPY a b"), true},
		{"DEL", del, false},
		{"EXPIRE", item("EXPIRE a 1"), false},
		{"FLUSHALL", item("FLUSHALL"), false},
		{"a script", script, true},
		{"a script that may not write", m.AdmitShort(script, true), false},
		{"a transaction with SET", fsm.Transaction(nil, nil, [][]byte{del, set}), true},
		{"a transaction with a script", fsm.Transaction(nil, nil, [][]byte{del, script}), true},
		{"a transaction with DEL", fsm.Transaction(nil, nil, [][]byte{del, del}), false},
	} {
		if c.item == nil || m.NeedsSpace(c.item) != c.want {
			t.Errorf("%s: got %v, want %v", c.name, !c.want, c.want)
		}
	}
}

// TestAllowOOM checks that a script with the flag allow-oom runs when memory is short, but not when disk space is
// short.
func TestAllowOOM(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	source := "#!lua flags=allow-oom\nreturn redis.call('SET', 'a', '1')"
	script := fsm.ForScript("default", logitem.Append(nil, 0, [][]byte{[]byte("EVAL"), []byte(source), []byte("0")}))
	for _, c := range []struct {
		disks bool
		want  string
	}{{false, "+OK\n"}, {true, "-" + errDisksFull + "\n"}} {
		if got := machinetest.Replies(l, [][]byte{l.M.AdmitShort(script, c.disks)}); got != c.want {
			t.Errorf("disks full: %v: got %s, want %s", c.disks, got, c.want)
		}
	}
}
