package transfer

import (
	"io"
	"slices"
	"strings"
	"testing"
)

// Only failed writes are retried. A key counts as kept only if no earlier attempt could have created it.
func TestCountsAfterFailure(t *testing.T) {
	t.Parallel()
	const busy = errorReply("BUSYKEY Target key name already exists.")
	replies := map[string][]any{
		"at-once":   {"OK"},
		"later":     {errorReply("UNCERTAIN the leader has changed"), "OK"},
		"kept":      {errorReply("TRYAGAIN no leader"), busy},
		"uncertain": {errorReply("UNCERTAIN the leader has changed"), busy},
		"broken":    {io.EOF, busy},
	}
	target := scripted(t, func(command string) any {
		key := strings.Fields(command)[1]
		if command != "RESTORE "+key+" 0 payload ABSTTL" || len(replies[key]) == 0 {
			return errorReply("ERR unexpected: " + command)
		}
		reply := replies[key][0]
		replies[key] = replies[key][1:]
		return reply
	})
	b := batch{pair{to: target.database(0)}, []string{"gone-at-source"}, []dump{{}}}
	for key := range replies {
		b.keys, b.dumps = append(b.keys, key), append(b.dumps, dump{payload: "payload"})
	}
	w := writer{sides: &sides{target: target, progress: &progress{out: io.Discard}}}
	if err := w.write(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	if w.copied.Load() != 2 || w.uncertain.Load() != 2 || !slices.Equal(w.firstKept, []string{describe(0, "kept")}) {
		t.Errorf("%d restored, %d uncertain, kept %q", w.copied.Load(), w.uncertain.Load(), w.firstKept)
	}
}

func TestReroute(t *testing.T) {
	t.Parallel()
	s := &server{addr: "a:1", clusterID: "id", routes: routes{members: []string{"a:1", "b:1"}}}
	for _, step := range []struct {
		at   string
		err  error
		want string
	}{
		{"a:1", errorReply("MOVED 7 ::1:2"), "[::1]:2"},
		{"[::1]:2", io.EOF, "a:1"},
		{"a:1", errorReply("BUSY a script runs"), "a:1"},
		{"a:1", io.EOF, "b:1"},
		{"a:1", io.EOF, "b:1"}, // another goroutine reports the same failure
		{"b:1", errorReply("CLUSTERDOWN no leader"), "a:1"},
	} {
		s.reroute(step.at, step.err)
		if s.currentNode() != step.want {
			t.Errorf("after %v at %s: got %s, want %s", step.err, step.at, s.currentNode(), step.want)
		}
	}
}
