package rdbkeys

import (
	"testing"

	"github.com/redraftdb/redraft/snapshot"
)

func TestCanonicalJSON(t *testing.T) {
	t.Parallel()
	canonical := func(text string) string {
		return string(Canonical(snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
			w.ModuleKey(nil, snapshot.ModuleID{Name: "ReJSON-RL", Version: 3}, func(w *snapshot.ModuleWriter) { w.String([]byte(text)) })
		})))
	}
	for text, want := range map[string]bool{`{"b":[1, 2],"a":1.50}`: true, `{"a":1.5,"b":[2,1]}`: false, `{"a":1.5,"b":[1.0,2]}`: false} {
		if got := canonical(text) == canonical(`{"a":1.5,"b":[1,2]}`); got != want {
			t.Errorf("%s: equal is %v", text, got)
		}
	}
}
