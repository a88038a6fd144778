package commands

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
)

// TestSpreadIsChecked: a command on data that names no key would run in group 0, where database 0 of a sharded cluster is empty.
func TestSpreadIsChecked(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		spread command.Spread
		want   string // a part of the error
	}{
		{command.Spread{}, "must declare"},
		{command.Spread{Scope: command.ScopeEachSlot, Join: command.JoinSum}, "must declare"},
		{command.Spread{Scope: command.ScopeAllKeys}, "does not suit"},
		{command.Spread{Scope: command.ScopeAllKeys, Join: command.JoinSum}, "<nil>"},
		{command.Spread{Scope: command.ScopeShared}, "<nil>"},
	} {
		spec := &command.Spec{Name: "count", Summary: "Count keys", Since: "1.0.0", Group: "generic", Flags: command.ReadOnly,
			Handler: func() {}, Spread: c.spread}
		_, err := NewTable([]*command.Spec{spec}, nil, func(*command.Spec) bool { return false })
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v, want %q", c.spread, err, c.want)
		}
	}
}
