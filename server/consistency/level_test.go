package consistency

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Level{
		"stale":               {Kind: Stale},
		"bounded:250":         {Bounded, 250 * time.Millisecond},
		"Session":             {Kind: Session},
		"LINEARIZABLE":        {Kind: Linearizable},
		"linearizable-strict": {Kind: LinearizableStrict},
	} {
		got, err := Parse(text)
		if err != nil || got != want {
			t.Errorf("Parse(%q) = %+v, %v, want %+v", text, got, err, want)
		}
		if again, err := Parse(got.String()); err != nil || again != got {
			t.Errorf("Parse(%q): the result's string %s is parsed as %+v, %v", text, got, again, err)
		}
	}
	for _, text := range []string{"", "default", "bounded", "bounded:", "bounded:-1", "bounded:x", "bounded:4294967296", "strict"} {
		if l, err := Parse(text); err != ErrLevel {
			t.Errorf("Parse(%q) = %+v, %v, want ErrLevel", text, l, err)
		}
	}
}
