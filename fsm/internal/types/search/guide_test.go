package search_test

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestGuide runs the examples of the manual.
func TestGuide(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/search.md")
	examples := regexp.MustCompile(`(?m)^> (.*)\n(.*)$`).FindAllStringSubmatch(string(page), -1)
	if len(examples) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	m := fsm.New()
	m.Apply(1, 1, 1, 1, [][]byte{fsm.SetLevel(fsm.NewestLevel)}, nil)
	for i, example := range examples {
		var out reply.Recorder
		args, _ := command.SplitLine([]byte(example[1]))
		m.Apply(uint64(i+2), 1, 1, 1, [][]byte{logitem.Append(nil, 0, args)}, []any{&out})
		if got, _ := oneLine(strings.Split(out.String(), "\n")); got != example[2] {
			t.Errorf("%s:\ngot  %s\nwant %s", example[1], got, example[2])
		}
	}
}

// oneLine shows the first value of a recorded reply as the guide does, and returns the lines after it.
func oneLine(lines []string) (shown string, rest []string) {
	first, rest := strings.TrimSpace(lines[0]), lines[1:]
	n, _ := strconv.Atoi(first[1:])
	if first[0] == '%' {
		n *= 2
	} else if first[0] != '*' {
		return strings.TrimLeft(first, "+:"), rest
	}
	elements := make([]string, n)
	for i := range elements {
		elements[i], rest = oneLine(rest)
	}
	return "[" + strings.Join(elements, " ") + "]", rest
}
