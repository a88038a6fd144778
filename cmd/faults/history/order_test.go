package history

import (
	"strconv"
	"strings"
	"testing"
)

// pipelines returns a history from lines like those of script, each prefixed with "conn/seq ".
func pipelines(lines []string) *History {
	h := new(History)
	for _, line := range lines {
		place, rest, _ := strings.Cut(line, " ")
		conn, seq, _ := strings.Cut(place, "/")
		e := script(rest)[0]
		e.Conn, _ = strconv.Atoi(conn)
		e.Seq, _ = strconv.Atoi(seq)
		h.Add(e)
	}
	return h
}

func wantViolation(t *testing.T, name string, violations []string, want string) {
	t.Helper()
	if all := strings.Join(violations, "\n"); want == "" && all != "" || !strings.Contains(all, want) {
		t.Errorf("%s: want a violation with %q, got %q", name, want, all)
	}
}

// TestPipelineOnOneKey: both commands are in flight together, so only their order on the connection can make the replies wrong.
func TestPipelineOnOneKey(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, level, first, second, final, fault string }{
		{"read sees earlier write", "linearizable", "APPEND log:1 a; > 2", "GET log:1 > a;", "a;", ""},
		{"read misses earlier write", "linearizable", "APPEND log:1 a; > 2", "GET log:1 > nil", "a;", "its own connection"},
		{"the same at session", "session", "APPEND log:1 a; > 2", "GET log:1 > nil", "a;", "its own connection"},
		{"the same at stale", "stale", "APPEND log:1 a; > 2", "GET log:1 > nil", "a;", ""},
		{"read misses unknown write", "linearizable", "APPEND log:1 a; > ?", "GET log:1 > nil", "a;", ""},
		{"read misses later write", "linearizable", "GET log:1 > nil", "APPEND log:1 a; > 2", "a;", ""},
		{"read sees later write", "stale", "GET log:1 > a;", "APPEND log:1 a; > 2", "a;", "has overtaken"},
		{"read sees later unknown write", "stale", "GET log:1 > a;", "APPEND log:1 a; > ?", "a;", "has overtaken"},
		{"read sees later increment", "session", "GET count:1 > 1", "INCR count:1 > 1", "1", "has overtaken"},
		{"writes swapped", "stale", "INCR count:1 > 2", "INCR count:1 > 1", "2", "has overtaken"},
		{"unknown write applied late", "stale", "APPEND log:1 a; > ?", "APPEND log:1 b; > 2", "b;a;", ""},
		{"first write refused", "stale", "APPEND log:1 a; > !", "APPEND log:1 b; > 2", "b;", ""},
	} {
		h := pipelines([]string{"1/1 1-9 " + c.level + " " + c.first, "1/2 1-9 " + c.level + " " + c.second})
		wantViolation(t, c.name, h.Check(map[string]string{"log:1": c.final, "count:1": c.final}, false), c.fault)
	}
}

// TestOrderAcrossKeys: a connection increments A and then B, and others read both. Each key by itself is linearizable.
func TestOrderAcrossKeys(t *testing.T) {
	t.Parallel()
	const pipeline, transaction = "1/2", "1/1" // the place of the second increment
	for _, c := range []struct{ name, place, tagA, tagB, first, second, fault string }{
		{"between the writes", pipeline, "", "", "2/1 2-8 L A > 1", "2/2 2-8 L B > nil", ""},
		{"swapped", pipeline, "", "", "2/1 2-8 L B > 1", "2/2 2-8 L A > nil", "cycle"},
		{"swapped in a slot", pipeline, "{x}", "{x}", "2/1 2-8 L B > 1", "2/2 2-8 L A > nil", "cycle"},
		{"swapped in two slots", pipeline, "{x}", "{y}", "2/1 2-8 L B > 1", "2/2 2-8 L A > nil", "cycle"},
		{"swapped in cluster mode", pipeline, "{x}", "{y}", "2/1 2-8 L B > 1", "2/2 2-8 L A > nil", ""},
		{"swapped in a slot in cluster mode", pipeline, "{x}", "{x}", "2/1 2-8 L B > 1", "2/2 2-8 L A > nil", "cycle"},
		{"swapped for two readers", pipeline, "", "", "2/0 2-3 L B > 1", "3/0 4-5 L A > nil", "had returned"},
		{"concurrent readers", pipeline, "", "", "2/0 2-5 L B > 1", "3/0 4-5 L A > nil", ""},
		{"stale reader", pipeline, "", "", "2/0 2-3 L B > 1", "3/0 4-5 stale GET A > nil", ""},
		{"whole transaction", transaction, "", "", "2/1 2-8 L A > 1", "2/1 2-8 L B > 1", ""},
		{"half a transaction", transaction, "", "", "2/1 2-8 L A > 1", "2/1 2-8 L B > nil", "cycle"},
	} {
		a, b := "count:a"+c.tagA, "count:b"+c.tagB
		expand := strings.NewReplacer("A", a, "B", b, "L", "linearizable GET").Replace
		h := pipelines([]string{expand("1/1 1-9 stale INCR A > 1"), expand(c.place + " 1-9 stale INCR B > 1"),
			expand(c.first), expand(c.second)})
		for e := range h.Events() {
			e.BySlot = strings.HasSuffix(c.name, "in cluster mode")
		}
		wantViolation(t, c.name, h.Check(map[string]string{a: "1", b: "1"}, false), c.fault)
	}
}
