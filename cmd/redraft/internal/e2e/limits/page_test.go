package limits

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

// A row is a row of a table of the page.
type row struct {
	limit     int    // the first quantity of the column "limit"
	parameter string // empty if there is none
	quoted    string // what the column "beyond it" quotes of an error
}

var (
	link     = regexp.MustCompile(`\[(.*?)\]\(.*?\)`)
	code     = regexp.MustCompile("`(.*?)`|$")
	quantity = regexp.MustCompile(`(\d[\d,]*) ?([KMG]iB|million)?|$`)
	units    = map[string]int{"": 1, "KiB": kib, "MiB": mib, "GiB": 1 << 30, "million": 1e6}
)

// readPage returns the rows of the page by their first cells.
func readPage(t *harness.T) map[string]row {
	rows := map[string]row{}
	for line := range strings.Lines(link.ReplaceAllString(t.ReadRepository("docs/limits.md"), "$1")) {
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| what |") {
			continue
		}
		cells := strings.Split(line, "|")[1:]
		what := strings.TrimSpace(cells[0])
		q := quantity.FindStringSubmatch(cells[1])
		if _, twice := rows[what]; twice || len(cells) != 5 {
			t.Fatalf("this row comes twice, or does not have four cells: %s", line)
		}
		n, _ := strconv.Atoi(strings.ReplaceAll(q[1], ",", ""))
		rows[what] = row{limit: n * units[q[2]], parameter: code.FindStringSubmatch(cells[2])[1], quoted: code.FindStringSubmatch(cells[3])[1]}
	}
	return rows
}

// TestPage: each row has a case and each case a row, and the page states the real defaults.
func TestPage(t *testing.T) { harness.Simulated(t, testPage) }

func testPage(t *harness.T) {
	rows := readPage(t)
	node := t.NewNode("node").Start().Ready()
	for _, c := range cases {
		r, found := rows[c.what]
		delete(rows, c.what)
		switch {
		case !found:
			t.Errorf("the page has no row %q", c.what)
		case c.try == nil && !testExists(c.elsewhere):
			t.Errorf("%s: there is no test %q", c.what, c.elsewhere)
		case c.constant != 0 && c.constant != int64(r.limit):
			t.Errorf("%s: the page says %d, and the code %d", c.what, r.limit, c.constant)
		case r.parameter != "" && node.Logs(r.parameter+" was lowered")() != nil:
			if got := defaultOf(node, r.parameter)[c.word]; got != strconv.Itoa(r.limit) {
				t.Errorf("%s: the page says %d, and %s has %s", c.what, r.limit, r.parameter, got)
			}
		}
	}
	for what := range rows {
		t.Errorf("the row %q has no case", what)
	}
}

// defaultOf returns the words of a parameter's value.
func defaultOf(node *harness.Node, parameter string) []string {
	return strings.Fields(strings.Trim(harness.AsText(node.Must("CONFIG", "GET", parameter)), "[]"))[1:]
}

// testExists looks for a test such as fsm/lua.TestLarge.
func testExists(name string) bool {
	dir, function, _ := strings.Cut(name, ".")
	files, _ := filepath.Glob(filepath.Join(harness.Repository, dir, "*_test.go"))
	return slices.ContainsFunc(files, func(file string) bool {
		source, _ := os.ReadFile(file)
		return strings.Contains(string(source), "\nfunc "+function+"(")
	})
}
