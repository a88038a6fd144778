package json_test

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// The transcripts in testdata are run by TestTypes in package fsm.

type machine struct {
	*fsm.Machine
	index uint64
}

func newMachine() *machine {
	m := &machine{Machine: fsm.New()}
	m.apply([][]byte{fsm.SetLevel(fsm.NewestLevel)})
	return m
}

func (m *machine) apply(items [][]byte, sinks ...any) {
	m.index++
	m.Apply(m.index, 1, 1_700_000_000_000, m.index, items, sinks)
}

// items returns the items for commands as redis-cli reads them.
func items(lines ...string) (all [][]byte) {
	for _, line := range lines {
		args, _ := command.SplitLine([]byte(line))
		all = append(all, logitem.Append(nil, 0, args))
	}
	return all
}

// ask returns the last line of a reply, as redis-cli --raw shows it.
func (m *machine) ask(line string) string {
	var out reply.Recorder
	m.apply(items(line), &out)
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	last := strings.TrimSpace(lines[len(lines)-1])
	if text, err := strconv.Unquote(last); err == nil {
		return text
	}
	return last[1:]
}

func (m *machine) limitWork(units int) {
	for _, name := range []string{"max-command-work", "lua-max-steps"} {
		m.apply([][]byte{fsm.SetParameters(fsm.Setting{Name: name, Value: strconv.Itoa(units)})})
	}
}

// withFields returns a machine with the document d and the hash h. Both have the fields field0 and so on.
func withFields(n int) *machine {
	var members, pairs []string
	for i := range n {
		members, pairs = append(members, fmt.Sprintf(`"field%d":"a value of 20 bytes."`, i)), append(pairs, fmt.Sprintf("field%d %020d", i, 0))
	}
	m := newMachine()
	m.ask("JSON.SET d $ '{" + strings.Join(members, ",") + "}'")
	m.ask("HSET h " + strings.Join(pairs, " "))
	return m
}

func TestGuide(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/json.md")
	examples := regexp.MustCompile(`(?m)^> (.*)\n(.*)$`).FindAllStringSubmatch(string(page), -1)
	if len(examples) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	m := newMachine()
	for _, example := range examples {
		if got := m.ask(example[1]); got != example[2] {
			t.Errorf("%s: got %s, want %s", example[1], got, example[2])
		}
	}
}

func TestEvents(t *testing.T) {
	m, got := newMachine(), ""
	m.Observe(func(string, bool) fsm.Observer {
		return func(class fsm.EventClass, event string, _ int, key []byte) {
			got += fmt.Sprintf(" %c:%s:%s", class, event, key)
		}
	})
	for _, step := range [][2]string{
		{"JSON.SET a $ [1,[]]", " n:new:a d:json.set:a"},
		{"JSON.SET a $[0] 2", " d:json.set:a"},
		{"JSON.SET a $[0] 3 NX", ""},
		{"JSON.NUMINCRBY a $[0] 1", " d:json.numincrby:a"},
		{"JSON.NUMINCRBY a $[0,0] 10", " d:json.numincrby:a"},
		{"JSON.ARRPOP a $[*]", ""},
		{"JSON.CLEAR a $[1]", ""},
		{"JSON.MSET a $[0] 1 b $ 1 a $[1] 1 a $.x 1", " d:json.mset:a n:new:b d:json.mset:b d:json.mset:a"},
		{"JSON.FORGET a", " d:json.del:a"},
	} {
		got = ""
		m.ask(step[0])
		if got != step[1] {
			t.Errorf("%s: got%s, want%s", step[0], got, step[1])
		}
	}
}

// TestReplicas: replicas get only options that Redis 8.0 accepts with RESP2, and arrive at the same document.
func TestReplicas(t *testing.T) {
	m, replica, stream := newMachine(), newMachine(), ""
	m.OnReplication(func(_ fsm.ReplicationPosition, data []byte) { stream += string(data) })
	m.apply([][]byte{fsm.StartReplication()})
	m.ask("SET after SELECT")
	lengths := regexp.MustCompile(`[*$]\d+\r\n`)
	for _, step := range [][2]string{
		{"JSON.SET d $ {} NX", "JSON.SET d $ {} NX"},
		{"JSON.SET d format [0.123456,1,2,3] FPHA FP16", "JSON.SET d format [0.1235,1.0,2.0,3.0]"},
		{"JSON.SET d $.a [257] fpha bf16 NX", "JSON.SET d $.a [256.0]"},
		{"JSON.SET d $.a [1] NX FPHA FP32", ""},
		{"JSON.SET d $.a [1e9] FPHA FP16", ""},
		{"JSON.ARRPOP d FORMAT EXPAND $.a", "JSON.ARRPOP d $.a"},
		{"JSON.ARRPOP d FORMAT EXPAND $.a", ""},
		{"JSON.ARRPOP d FORMAT EXPAND1 $.* 1", "JSON.ARRPOP d $.* 1"},
		{"JSON.ARRPOP d FORMAT STRINGS format 0", "JSON.ARRPOP d .format 0"},
		{"JSON.SET d $ [1,2] XX FPHA FP64", "JSON.SET d $ [1.0,2.0]"},
		{"JSON.ARRPOP d FORMAT STRINGS", "JSON.ARRPOP d"},
	} {
		stream = ""
		m.ask(step[0])
		sent := strings.Join(strings.Fields(lengths.ReplaceAllString(stream, "")), " ")
		if !strings.EqualFold(sent, step[1]) {
			t.Errorf("%s: sent %q, want %q", step[0], sent, step[1])
		}
		if step[1] != "" {
			replica.ask(step[1])
		}
		if got, want := replica.ask("JSON.GET d"), m.ask("JSON.GET d"); got != want {
			t.Errorf("%s: the replica has %s, want %s", step[0], got, want)
		}
	}
}

func TestSimplePathsDoNotAllocate(t *testing.T) {
	for _, fields := range []int{10, 1000} {
		m := withFields(fields)
		entry := items("JSON.GET d $.field7", `JSON.SET d $.field7 '"another of 20 bytes."'`, "JSON.GET d field7")
		if n := testing.AllocsPerRun(100, func() { m.apply(entry) }); n > 0 {
			t.Errorf("%d fields: %v allocations", fields, n)
		}
	}
}

// TestLimits: short commands that would take a lot of time or memory fail, and change nothing.
func TestLimits(t *testing.T) {
	m, long := withFields(1000), strings.Repeat("x", 100_000)
	m.ask("JSON.SET d $.deep " + strings.Repeat("[", 100) + strings.Repeat("]", 100))
	m.limitWork(1_000_000)
	before := m.ask("JSON.GET d")
	for line, want := range map[string]string{
		"JSON.GET d $" + strings.Repeat("..*", 20) + ".none":                         "max-command-work",
		"JSON.DEL d $.deep" + strings.Repeat("[0,0]", 60):                            "max-command-work",
		"JSON.GET d $.deep" + strings.Repeat("..[?@", 9) + strings.Repeat("==0]", 9): "max-command-work",
		`JSON.GET d '$[?@=~"(.?.?){999}x"]'`:                                         "max-command-work",
		"JSON.GET d INDENT " + long:                                                  "max-command-work",
		`JSON.SET d $.* '"` + long + `"'`:                                            "larger than 80 MB",
	} {
		if got := m.ask(line); !strings.Contains(got, want) {
			t.Errorf("%.50s: got %.100s, want %s", line, got, want)
		}
	}
	wrapped := strings.Repeat("[", 100) + `"` + long[:1024] + `"` + strings.Repeat("]", 100) // each level is a tree
	trees := " '[" + strings.Repeat(wrapped+",", 30) + "0]'"
	for _, line := range []string{`JSON.STRAPPEND d $.* '"` + long[:1000] + `"'`, "JSON.SET new $" + trees, "JSON.ARRAPPEND d deep" + trees} {
		var out reply.Recorder
		m.apply([][]byte{fsm.Limited(items(line)[0], 500_000, "")}, &out)
		if !strings.HasPrefix(out.String(), "-OOM") {
			t.Errorf("%.20s without room: got %.100s", line, out.String())
		}
	}
	if m.ask("JSON.GET d") != before {
		t.Error("the document has changed")
	}
}

// TestMemoryOfMatches: a short path can select a value any number of times. The work limit stops it before it uses a lot of memory.
func TestMemoryOfMatches(t *testing.T) {
	const work, levels = 2_000_000, 40
	m := newMachine()
	m.ask("JSON.SET d $ '" + strings.Repeat("[", levels) + `{"` + strings.Repeat("x", 900) + `":1}` + strings.Repeat("]", levels) + "'")
	m.ask("JSON.SET small $ " + strings.Repeat("[", levels) + "0" + strings.Repeat("]", levels))
	m.limitWork(work)
	path := func(doublings int) string {
		return " $" + strings.Repeat("[0]", levels-doublings) + strings.Repeat("[0,0]", doublings)
	}
	for _, line := range []string{
		"JSON.DEL small" + path(levels), "JSON.TYPE small" + path(levels), "JSON.GET small FORMAT EXPAND" + strings.Repeat(path(12), 50),
		"JSON.OBJKEYS d" + path(12), "JSON.RESP d" + path(12),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := m.ask(line)
		runtime.ReadMemStats(&after)
		if bytes := after.TotalAlloc - before.TotalAlloc; bytes > 3*work/2 || !strings.Contains(got, "max-command-work") {
			t.Errorf("%.30s: allocated %d bytes, and got %.50s", line, bytes, got)
		}
	}
}

// BenchmarkCommands runs two commands per iteration, in documents of 1 KB and 1 MB.
func BenchmarkCommands(b *testing.B) {
	for _, fields := range []int{30, 30_000} {
		m := withFields(fields)
		for _, c := range [][3]string{
			{"HGET", "HGET h field10", "HGET h field20"},
			{"JSON.GET", "JSON.GET d $.field10", "JSON.GET d $.field20"},
			{"HSET", "HSET h field15 1", "HSET h field15 2"},
			{"JSON.SET", "JSON.SET d $.field15 1", "JSON.SET d $.field15 2"},
			{"JSON.SET of another size", "JSON.SET d $.field15 1", "JSON.SET d $.field15 22"},
		} {
			b.Run(fmt.Sprint(fields, " fields/", c[0]), func(b *testing.B) {
				for entry := items(c[1:]...); b.Loop(); {
					m.apply(entry)
				}
			})
		}
	}
}
