package main

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/config"
)

// TestHelp: the help text must have every subcommand, every flag and every group of flags.
func TestHelp(t *testing.T) {
	text := helpText()
	for _, s := range subcommands() {
		if !strings.Contains(text, "  redraft "+s.Name) {
			t.Errorf("the help text lacks the subcommand %s", s.Name)
		}
	}
	for _, p := range config.Parameters() {
		if strings.Count(text, "\n  --"+p.Name+" ") != 1 {
			t.Errorf("the help text does not have --%s exactly once", p.Name)
		}
	}
	for _, p := range config.Parameters() {
		if strings.Count(text, "\n"+p.Group+"\n") != 1 {
			t.Errorf("the help text does not have the group %q exactly once", p.Group)
		}
	}
	for _, line := range strings.Split(text, "\n") {
		if len(line) > helpWidth+10 {
			t.Errorf("a line of the help text is too long: %s", line)
		}
	}
}
