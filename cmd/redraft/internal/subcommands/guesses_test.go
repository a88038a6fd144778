package subcommands

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/member"
)

// TestGuessesAreCurrent: no guess may be a subcommand, and the subcommands, flags and pages in the advice must exist.
func TestGuessesAreCurrent(t *testing.T) {
	p := &Program{Env: new(cli.Env), ProcessCommands: []cli.Command{{Name: "dev"}}}
	commands := cli.All(p.Commands())
	texts := slices.Collect(maps.Values(member.Command(p.Env).Guesses))
	for _, g := range guesses() {
		texts = append(texts, g.advice)
		for word := range strings.FieldsSeq(g.words) {
			if _, ok := cli.Find(commands, word); ok {
				t.Errorf("%s is a subcommand", word)
			}
		}
	}
	all := strings.Join(texts, "\n")
	for _, m := range regexp.MustCompile("`redraft ([a-z]+(?: [a-z]+)?)(?: --([a-z-]+))?").FindAllStringSubmatch(all, -1) {
		c, ok := cli.Find(commands, strings.TrimSuffix(m[1], " "+parametersTopic))
		if !ok || (m[2] != "" && c.Flags().Lookup(m[2]) == nil) {
			t.Errorf("there is no %s`", m[0])
		}
	}
	for _, page := range regexp.MustCompile(`docs/\S+\.md`).FindAllString(all, -1) {
		if _, err := os.Stat("../../../../" + page); err != nil {
			t.Error(err)
		}
	}
}
