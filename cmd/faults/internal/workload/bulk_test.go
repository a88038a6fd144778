package workload

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestRegister(t *testing.T) {
	whole := func(token string) string { return strings.Repeat(element(token), bulkElements) }
	for _, c := range []struct {
		reads []any
		want  string
	}{
		{[]any{whole("new;"), whole("unknown;"), whole("unknown;")}, "<nil>"},
		{[]any{nil}, `saw write ""`},
		{[]any{whole("old;")}, `saw write "old;"`},
		{[]any{whole("refused;")}, `saw write "refused;"`},
		{[]any{whole("unknown;"), whole("new;")}, `saw write "new;"`},
		{[]any{whole("new;")[elementBytes:]}, "half applied"},
		{[]any{[]any{element("unknown;"), whole("new;")[elementBytes:]}}, "half applied"},
	} {
		var r register
		r.wrote("old;", nil)
		r.wrote("unknown;", io.EOF)
		r.wrote("new;", nil)
		r.wrote("refused;", errNotSent)
		for _, answer := range c.reads {
			r.saw(answer)
		}
		if !strings.Contains(fmt.Sprint(r.violations), c.want) {
			t.Errorf("got %v, want %s", r.violations, c.want)
		}
	}
}
