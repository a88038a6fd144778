package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// tablesMark is the line of docs/reference/redis-conf.md after which the page is generated.
const tablesMark = "<!-- The rest is generated: go test ./server/config -run ConfigurationPage -rewrite -->\n"

// directiveTables returns the generated part of docs/reference/redis-conf.md.
func directiveTables() string {
	var refusals, ignored strings.Builder
	var inForce []string
	all := Parameters()
	slices.SortFunc(all, func(a, b *parameter.Spec) int { return strings.Compare(a.Name, b.Name) })
	for _, p := range all {
		names := "`" + strings.Join(p.Names(), "`, `") + "`"
		if p.Refusal != nil {
			fmt.Fprintf(&refusals, "| %s | %s | %s |\n", names, p.Refusal.When, p.Refusal.Advice)
		}
		switch {
		case p.Reason == "":
			inForce = append(inForce, names)
		case p.Refusal == nil || p.Refusal.Applies != nil:
			fmt.Fprintf(&ignored, "| %s | %s | %s |\n", names, actualValue(p), p.Reason)
		}
	}
	return "\n## Refused\n\n| Directive | With the value | Why, and what to write instead |\n|---|---|---|\n" + refusals.String() +
		"\n## Without effect\n\nThese settings are fixed. A line that sets the actual value is accepted. A line that sets another value is ignored, unless the table above lists it.\n\n" +
		"| Directive | Actual value | Why |\n|---|---|---|\n" + ignored.String() +
		"\n## In force\n\n[Configuration](../configuration.md) describes these parameters, including those that are specific to redraft.\n\n" +
		strings.Join(inForce, ",\n") + "\n"
}

func actualValue(p *parameter.Spec) string {
	switch {
	case p.Accepted == nil || p.Is(parameter.Secret):
		return "none"
	case p.Derive != nil:
		return p.Help
	case p.Default == "":
		return "`\"\"`"
	}
	return "`" + p.Default + "`"
}

func TestConfigurationPageForRedis(t *testing.T) {
	const path = "../../docs/reference/redis-conf.md"
	text, err := os.ReadFile(path)
	head, tables, found := strings.Cut(string(text), tablesMark)
	switch {
	case err != nil || !found:
		t.Fatalf("%s lacks the mark for its tables (%v)", path, err)
	case *rewrite:
		if err := os.WriteFile(path, []byte(head+tablesMark+directiveTables()), 0o644); err != nil {
			t.Fatal(err)
		}
	case tables != directiveTables():
		t.Errorf("%s is out of date: run this test with -rewrite", path)
	}
}

// TestSampleFile checks docs/deploy/redraft.conf. All of its lines must be in force, a line such as "# timeout 0" must show the
// default, and each example must be valid. Prose begins with a capital letter, or with a word that is not a parameter.
func TestSampleFile(t *testing.T) {
	const path = "../../docs/deploy/redraft.conf"
	if _, report := read(t, path); len(report) == 0 || slices.Max(classesOf(report)) != InForce {
		t.Errorf("not all lines are in force:\n%s", report)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	defaults := 0
	for line := range strings.Lines(string(text)) {
		line, commented := strings.CutPrefix(line, "# ")
		line, example := strings.CutPrefix(line, "Example: ")
		words, c := strings.Fields(line), New()
		if !commented || line[0] == ' ' || !example && len(words) != 2 && c.byName[words[0]] == nil {
			continue
		}
		r := c.NewReader()
		r.readLine(path, line)
		d := r.Classify()[0]
		switch {
		case d.Class != InForce:
			t.Errorf("%q is not in force: %s", line, d.Note)
		case !example && d.value != d.Parameter.Default:
			t.Errorf("%q is not the default, which is %q", line, d.Parameter.Default)
		case !example:
			defaults++
		}
	}
	if defaults < 20 {
		t.Errorf("only %d defaults were found", defaults)
	}
}
