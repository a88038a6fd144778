package server

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/tracking"
)

// These tests are about the parts of a session. They need neither a connection nor a Server.

func commandTable(t *testing.T) *commands {
	t.Helper()
	c, err := newCommands(fsm.Commands(), sessionCommands())
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestReplyMode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		modes   string // the arguments of CLIENT REPLY, one command each
		answers []bool // whether the following commands get a reply
	}{
		{"", []bool{true, true}},
		{"skip", []bool{false, true}},
		{"SKIP", []bool{false, true}},
		{"off", []bool{false, false}},
		{"off skip", []bool{false, false}},
		{"off on", []bool{true, true}},
	} {
		var m replyMode
		for mode := range strings.FieldsSeq(c.modes) {
			if replies, ok := m.set(mode); !ok || replies != (mode == "on") {
				t.Errorf("set(%s) returned %v, %v", mode, replies, ok)
			}
		}
		for i, want := range c.answers {
			if got := m.answers(); got != want {
				t.Errorf("after %q, command %d gets a reply: %v, want %v", c.modes, i, got, want)
			}
		}
	}
	if _, ok := new(replyMode).set("maybe"); ok {
		t.Error("an unknown mode is accepted")
	}
}

// TestAuthorizationRenew: a command was authorized before ACL users changed. It may still run if the change does not concern its
// user.
func TestAuthorizationRenew(t *testing.T) {
	t.Parallel()
	table := commandTable(t).table
	user := func(name string, generation uint64, rules string) *acl.User {
		u, _, err := acl.NewUser(name, generation, false).Set(strings.Fields(rules), table, false)
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
	before := acl.New().With(user("u", 3, "on +get ~*"))
	for _, c := range []struct {
		change string
		now    *acl.Users
		same   bool
	}{
		{"another user is created", before.With(user("v", 9, "on")), true},
		{"the same rules are set", before.With(user("u", 3, "on +get ~*")), true},
		{"the rules change", before.With(user("u", 3, "on +get ~a")), false},
		{"the user is deleted", acl.New(), false},
		{"the user is deleted and created", before.With(user("u", 9, "on +get ~*")), false},
	} {
		a := authorization{user: "u", generation: 3}
		a.update(&fsm.Access{Users: before, Index: 5})
		if got := a.renew(&fsm.Access{Users: c.now, Index: 7}, 8); got != c.same {
			t.Errorf("%s: renew returned %v, want %v", c.change, got, c.same)
		}
		if want := map[bool]uint64{true: 8, false: 5}[c.same]; a.aclIndex() != want {
			t.Errorf("%s: aclIndex returned %d, want %d", c.change, a.aclIndex(), want)
		}
	}
	a := authorization{user: "u", generation: 2}
	if a.update(&fsm.Access{Users: before}); a.rules != nil {
		t.Error("a client of a deleted user got the rules of a new user with the same name")
	}
}

func TestSoftLimit(t *testing.T) {
	t.Parallel()
	var r replyState
	limit, start := config.OutputLimit{Soft: 100, Seconds: 10}, time.Unix(1000, 0)
	for _, step := range []struct {
		second, waiting int64
		exceeds         bool
	}{
		{0, 100, false}, {9, 500, false}, {10, 100, true},
		{11, 99, false}, // the period begins again
		{12, 100, false}, {21, 100, false}, {22, 100, true},
	} {
		if got := r.exceedsSoft(limit, step.waiting, start.Add(time.Duration(step.second)*time.Second)); got != step.exceeds {
			t.Errorf("after %d s: exceedsSoft returned %v, want %v", step.second, got, step.exceeds)
		}
	}
	if r.exceedsSoft(config.OutputLimit{}, math.MaxInt64, start.Add(time.Hour)) {
		t.Error("exceedsSoft returned true without a limit")
	}
}

// TestRemembered checks which commands of a transaction are remembered for client-side caching. In want, R means that the keys of
// the command are remembered.
func TestRemembered(t *testing.T) {
	t.Parallel()
	table := commandTable(t)
	var p pendingCommands
	for _, c := range []struct {
		client *tracking.Client
		queue  string
		want   string
	}{
		{nil, "get a; get b", "--"},
		{&tracking.Client{}, "get a; set a 1; get b", "R-R"},
		{&tracking.Client{Options: tracking.Options{OptIn: true}}, "get a; client caching yes; get b; get c", "--RR"},
		{&tracking.Client{Options: tracking.Options{OptOut: true}}, "get a; client caching no; get b; get c", "R---"},
		{&tracking.Client{}, "get a; client tracking off; get b", "R--"},
		{&tracking.Client{Options: tracking.Options{Bcast: true}}, "get a", "-"},
	} {
		var multi transaction
		for line := range strings.SplitSeq(c.queue, ";") {
			args, _ := command.SplitLine([]byte(line))
			e, text := p.lookup(table, args)
			if text != "" {
				t.Fatal(text)
			}
			multi.queue = append(multi.queue, queued{commandInfo: e, args: args})
		}
		got := ""
		for _, marked := range (&cachingState{tracks: c.client}).remembered(&multi) {
			got += map[bool]string{true: "R", false: "-"}[marked]
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.queue, got, c.want)
		}
	}
}

// TestReadTimes: the machine measures the time of some calls in a batch of reads. The other calls must share the rest of the
// batch's time.
func TestReadTimes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		measured, want []int64
		total          time.Duration
	}{
		{[]int64{0, 0}, []int64{50, 50}, 100},
		{[]int64{0, 40, 0}, []int64{30, 40, 30}, 100},
		{[]int64{70, 30}, []int64{70, 30}, 100},
		{[]int64{120, 0}, []int64{120, 0}, 100}, // the clocks may differ slightly
	} {
		var calls []fsm.Call
		for _, ns := range c.measured {
			calls = append(calls, fsm.Call{Took: ns})
		}
		if got := durations(nil).appendReads(calls, c.total); !slices.Equal(got, c.want) {
			t.Errorf("measured %v: got %v, want %v", c.measured, got, c.want)
		}
	}
}

func TestWriteBatch(t *testing.T) {
	t.Parallel()
	var r writeBatch
	if r.full(10 * batchBytes) {
		t.Error("an empty batch must accept an item of any size")
	}
	for _, item := range []string{"one", "", "three"} {
		r.buf = append(r.buf, item...)
		r.add(nil, nil)
	}
	if r.full(batchBytes-len(r.buf)) || !r.full(batchBytes-len(r.buf)+1) {
		t.Error("the limit for the size of a batch is not batchBytes")
	}
	r.cut("sink")
	got := make([]string, len(r.items))
	for i, item := range r.items {
		got[i] = string(item)
	}
	if !slices.Equal(got, []string{"one", "", "three"}) || len(r.local) != 3 || r.local[2] != "sink" {
		t.Errorf("cut created the items %q with the sinks %v", got, r.local)
	}
	for r.clear(); !r.full(1); {
		r.add(nil, nil)
	}
	if len(r.entries) != batchCommands {
		t.Errorf("a batch is full with %d commands, want %d", len(r.entries), batchCommands)
	}
}
