package top

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// encodeReply returns RESP2 for a string, or for nested slices of strings.
func encodeReply(v any) string {
	list, isList := v.([]any)
	if !isList {
		return fmt.Sprintf("$%d\r\n%s\r\n", len(v.(string)), v)
	}
	text := fmt.Sprintf("*%d\r\n", len(list))
	for _, element := range list {
		text += encodeReply(element)
	}
	return text
}

// serveScript answers each command with the reply for the longest prefix of its words, or else with "1".
func serveScript(conn net.Conn, replies map[string]any) {
	for in := bufio.NewReader(conn); ; {
		var words []string
		var count, size int
		_, err := fmt.Fscanf(in, "*%d\r\n", &count)
		for range count {
			_, _ = fmt.Fscanf(in, "$%d\r\n", &size)
			word, _ := in.ReadString('\n')
			words = append(words, word[:min(size, len(word))])
		}
		if err != nil {
			return
		}
		var reply any = "1"
		for n := range words {
			if r, ok := replies[strings.Join(words[:n+1], " ")]; ok {
				reply = r
			}
		}
		_, _ = fmt.Fprint(conn, encodeReply(reply))
	}
}

// scriptedModel returns a model of a server with fixed replies. It is for the commands that redis-server 7.0 lacks.
func scriptedModel(t *testing.T, replies map[string]any) *model {
	t.Helper()
	m, err := newModel(t.Context(), Options{Dial: func(context.Context, string) (net.Conn, error) {
		near, far := net.Pipe()
		go serveScript(far, replies)
		return near, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	m.Update(tea.WindowSizeMsg{Width: 80, Height: 30})
	return m
}

// expectScreen presses keys. Apart from the spaces at the ends of its lines, the screen must then contain all of want.
func expectScreen(t *testing.T, m *model, keys string, want ...string) {
	t.Helper()
	for _, key := range keys {
		hit(m, key)
	}
	screen := ""
	for _, line := range m.draw() {
		screen += strings.TrimRight(strings.TrimPrefix(ansi.Strip(line), " "), " ") + "\n"
	}
	for _, text := range want {
		if !strings.Contains(screen, text) {
			t.Fatalf("after %q, the screen lacks %q:\n%s", keys, text, screen)
		}
	}
}

func TestDocumentIsFormatted(t *testing.T) {
	t.Parallel()
	m := scriptedModel(t, map[string]any{"SCAN": []any{"0", []any{"doc"}}, "TYPE": "ReJSON-RL",
		"JSON.GET": `{"outer":{"inner":[1.0,"a"]},"long":[` + strings.Repeat("0,", 500) + `"last"]}`})
	expectScreen(t, m, "5\r", "{\n  \"outer\": {\n    \"inner\": [\n      1.0,\n      \"a\"\n")
	if screen := m.View().Content; !strings.Contains(screen, styled(blue, `"inner"`)) || !strings.Contains(screen, styled(green, `"a"`)) {
		t.Errorf("the document is not highlighted: %q", screen)
	}
	hit(m, tea.KeyEnd)
	expectScreen(t, m, "", "    0,\n    \"last\"\n  ]\n}")
}

func TestSearch(t *testing.T) {
	t.Parallel()
	info := func(indexing string) any {
		return []any{"attributes", []any{[]any{"identifier", "title", "attribute", "title", "type", "TEXT"}}, "indexing", indexing,
			"percent_indexed", "0.25"}
	}
	replies := map[string]any{"FT._LIST": []any{"shop"}, "FT.INFO": info("1"),
		"FT.SEARCH shop * LIMIT":  []any{"0"},
		"FT.SEARCH shop hat":      []any{"1", "item:1"},
		"FT.SEARCH shop * INKEYS": []any{"1", "item:1", []any{"0", "Red\x1b[2J hat"}}}
	m := scriptedModel(t, replies)
	expectScreen(t, m, "8", "shop", "25 %", "8 Search")
	expectScreen(t, m, "\r", "Index shop", "when it has been built")
	replies["FT.INFO"] = info("0")
	_, next := m.Update(sampled{err: observe.Refusal("LOADING")})
	m.Update(next().(tea.BatchMsg)[1]())
	expectScreen(t, m, "", "100 %", "title   TEXT", "No documents match")
	expectScreen(t, m, "/hat\r", `item:1   Red\x1b[2J hat`, "/ query hat")
	schema := &m.table.Details[1]
	schema.Rows = slices.Repeat(schema.Rows, 7)
	expectScreen(t, m, "", "Schema   title TEXT, title TEXT,", "item:1")
}

func TestFlushLeadsToUndo(t *testing.T) {
	t.Parallel()
	m := scriptedModel(t, map[string]any{
		"INFO events": "event0:time=1,kind=flush,text=FLUSHALL from h:5 as user default, in entry 7\r\n",
		"INFO undo": "undo_node0:id=a,addr=h:1,known=1,keep_hours=24,dir=/" + strings.Repeat("d", 60) + "\r\n" +
			"undo_flush0:node=a,group=0,index=7,command=FLUSHALL,keys=3\r\n"})
	expectScreen(t, m, "2", "only the events that this node has seen", "enter undo")
	expectScreen(t, m, "\r", "9 Undo", "How to undo the FLUSHALL", "ddd --before-flush \\\n7 before.rdb")
}

// TestStepsCanBeCopied: each line of the screen begins with a margin, so a command may only be broken where a shell expects a space.
func TestStepsCanBeCopied(t *testing.T) {
	t.Parallel()
	const command = `redraft export --dir '/my data/it'\''s here' --before-flush 7 before.rdb`
	steps := observe.Table{Rows: []observe.Row{{Cells: []observe.Cell{{}, {}, {Text: command}}}}}
	want := []string{`redraft export --dir         \`, `'/my data/it'\''s here'      \`, "--before-flush 7 before.rdb"}
	if got := drawSteps(steps, 30)[2:]; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := strings.Join(drawSteps(steps, 20), ""); !strings.Contains(got, command) || !strings.Contains(got, "Widen") {
		t.Errorf("a window that is narrower than a word shows %q", got)
	}
}

func TestChartHasTimesAndElections(t *testing.T) {
	t.Parallel()
	c := observe.Chart{Ticks: []observe.Mark{{X: 0, Text: "12:00"}, {X: 0.1, Text: "12:01"}, {X: 0.5, Text: "12:05"}},
		Elections: []observe.Mark{{X: 0.5}}}
	lines := strings.Split(ansi.Strip(strings.Join(drawChart(c, 31, 2), "\n")), "\n")
	if !strings.Contains(lines[0], "election") || lines[2] != "         │          ┊          " || lines[4] != "        12:00     12:05" {
		t.Errorf("got %q", lines)
	}
}
