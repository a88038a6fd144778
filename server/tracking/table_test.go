package tracking

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/push"
)

// testSession records the invalidations that it gets.
type testSession struct {
	id   uint64
	told []string
}

func (s *testSession) ID() uint64 { return s.id }

func (s *testSession) Invalidate(m *push.Message, redirected bool) {
	text := strings.NewReplacer("\r\n", " ").Replace(string(m.Bytes(true)))
	text = strings.TrimSpace(strings.TrimPrefix(text, ">2 $10 invalidate "))
	if redirected {
		text += " redirected"
	}
	s.told = append(s.told, text)
}

// take returns the invalidations since the last call.
func (s *testSession) take() string {
	all := strings.Join(s.told, ", ")
	s.told = nil
	return all
}

// testMachine records its tracker, which is nil if there is none.
type testMachine struct{ tracker fsm.Tracker }

func (m *testMachine) Track(t fsm.Tracker) { m.tracker = t }

// fixture is a Table with the sessions 1 to 3. The session of an item's origin is the author of the change.
type fixture struct {
	*Tracker
	machine  testMachine
	sessions map[uint64]*testSession
	get      *command.Spec
}

// newFixture returns a fixture in which no session is tracking.
func newFixture(t *testing.T) *fixture {
	get := &command.Spec{Name: "get", Usage: "key", Summary: "Get a value", Since: "1.0.0", Group: "string", Complexity: "O(1)", Handler: "unused",
		Keys: command.OneKey(command.RO), Flags: command.ReadOnly}
	if _, err := command.NewTable(get); err != nil {
		t.Fatal(err)
	}
	f := &fixture{sessions: map[uint64]*testSession{}, get: get}
	for id := range uint64(3) {
		f.sessions[id+1] = &testSession{id: id + 1}
	}
	f.Tracker = New(Config{
		Log: slog.New(slog.DiscardHandler),
		Session: func(id uint64) Session {
			if s := f.sessions[id]; s != nil {
				return s
			}
			return nil
		},
		Local: func(author *logitem.Origin) uint64 { return author.Session },
	}).Add(&f.machine, push.NewBudget(func() uint64 { return 1 }))
	return f
}

// read records that a client has read keys.
func (f *fixture) read(c *Client, keys ...string) {
	for _, key := range keys {
		f.Remember(c, f.get, [][]byte{[]byte("get"), []byte(key)})
	}
}

// change applies an entry in which the session by changes keys.
func (f *fixture) change(by uint64, keys ...string) {
	for _, key := range keys {
		f.Changed(&logitem.Origin{Session: by}, []byte(key))
	}
	f.Applied()
}

func TestTable(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	one, two := f.sessions[1], f.sessions[2]
	a := f.Enable(one, Options{}, nil)
	b := f.Enable(two, Options{NoLoop: true}, nil)
	if f.machine.tracker == nil {
		t.Error("the machine has no tracker although clients are tracking")
	}
	f.read(a, "x", "y")
	f.read(b, "x", "y")
	f.change(2, "x", "x", "z")
	if got := one.take(); got != "*1 $1 x" {
		t.Errorf("the client that has read x got %q", got)
	}
	if got := two.take(); got != "" {
		t.Errorf("a client with NOLOOP got %q for its own change", got)
	}
	if got := fmt.Sprint(f.Stats()); got != "{2 1 2 0}" {
		t.Errorf("the statistics are %s", got)
	}
	f.Flushed(&logitem.Origin{})
	f.Applied()
	if a, b := one.take(), two.take(); a != "_" || b != "_" {
		t.Errorf("after a flush the clients got %q and %q", a, b)
	}
	f.Disable(a)
	f.Disable(b)
	if f.machine.tracker != nil || f.Stats() != (Stats{}) {
		t.Errorf("after the last client the machine still has a tracker, or the statistics are not empty: %+v", f.Stats())
	}
}

func TestRedirect(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	a := f.Enable(f.sessions[1], Options{Redirect: 3}, nil)
	f.read(a, "x")
	f.change(0, "x")
	if got := f.sessions[3].take(); got != "*1 $1 x redirected" {
		t.Errorf("the client to which invalidations are redirected got %q", got)
	}
	delete(f.sessions, 3)
	f.read(a, "x")
	f.change(0, "x")
	if got := f.sessions[1].take(); !strings.Contains(got, "tracking-redir-broken") {
		t.Errorf("after the other client has disconnected, the client got %q", got)
	}
	if flags, redirect := f.Describe(1); flags != "tR" || redirect != 3 {
		t.Errorf("Describe returned %s, %d", flags, redirect)
	}
}

func TestBroadcast(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.Enable(f.sessions[1], Options{Bcast: true}, []string{"k", "z"})
	f.Enable(f.sessions[2], Options{Bcast: true, NoLoop: true}, nil)
	f.change(2, "k2", "other")
	f.change(1, "k1")
	if got := f.sessions[1].take(); got != "*1 $2 k2, *1 $2 k1" {
		t.Errorf("the client with the prefix k got %q", got)
	}
	if got := f.sessions[2].take(); got != "*1 $2 k1" {
		t.Errorf("the client with all keys and NOLOOP got %q", got)
	}
}

func TestMaxKeys(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	a := f.Enable(f.sessions[1], Options{}, nil)
	for i := range 1000 {
		f.read(a, fmt.Sprint(i))
	}
	f.SetMaxKeys(10)
	for range 10 {
		f.Trim()
	}
	if keys, told := f.Stats().Keys, len(f.sessions[1].told); keys != 10 || told != 990 {
		t.Errorf("%d keys are left and %d were invalidated, want 10 and 990", keys, told)
	}
}

// TestBudget: when the budget of an entry is used up, clients must learn that any key may have changed.
func TestBudget(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.budget.Limit = 2 * push.SendCost(1, 1)
	a := f.Enable(f.sessions[1], Options{}, nil)
	f.read(a, "1", "2", "3", "4")
	f.change(0, "1", "2", "3", "4")
	if got := f.sessions[1].take(); got != "*1 $1 1, _" {
		t.Errorf("the client got %q", got)
	}
}

// TestRelayedReaders: clients of other nodes have no session here. They must not count as gone when more clients read their key.
func TestRelayedReaders(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	relayed := []*testSession{{id: 11}, {id: 12}, {id: 13}}
	for _, s := range relayed {
		f.read(f.Enable(s, Options{}, nil), "x")
	}
	f.change(1, "x")
	for _, s := range relayed {
		if got := s.take(); got != "*1 $1 x" {
			t.Errorf("client %d got %q", s.id, got)
		}
	}
}
