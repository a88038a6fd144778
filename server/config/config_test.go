package config

import (
	"strings"
	"testing"
)

// TestParameterTable checks the table of parameters: groups are contiguous, names are unique and in lower case, defaults are
// valid, and every parameter has a help text.

func TestParameterTable(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	groups, last := map[string]bool{}, ""
	for _, p := range Parameters() {
		if p.Group == "" || p.Group != last && groups[p.Group] {
			t.Errorf("parameter %s has the group %q, which is empty or not contiguous", p.Name, p.Group)
		}
		groups[p.Group], last = true, p.Group
		for _, name := range p.Names() {
			if seen[name] || name != strings.ToLower(name) {
				t.Errorf("the name %q is used twice, or is not in lower case", name)
			}
			seen[name] = true
		}
		if v, err := p.Normalize(p.Default); err != nil || v != p.Default {
			t.Errorf("parameter %s: the default %q is normalized to %q, %v", p.Name, p.Default, v, err)
		}
		if p.Help == "" || strings.HasSuffix(p.Help, ".") {
			t.Errorf("parameter %s: the help text %q is empty or ends with a period", p.Name, p.Help)
		}
		if p.Accepted != nil && p.Reason == "" {
			t.Errorf("parameter %s accepts only some values, but has no Reason", p.Name)
		}
	}
}
