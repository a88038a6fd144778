package keyspace

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

func TestElementThatFitsNoZiplist(t *testing.T) {
	m, want := New(1).Memory(), []string{"7", strings.Repeat("x", 100), "last"}
	q := value.NewQuicklist(m)
	for _, element := range want {
		q.Push(m, []byte(element), false, value.ListLimits{Fill: 2, Packed: 50})
	}
	for maxNode, wantType := range map[int64]snapshot.Type{100: snapshot.TypeListQuicklist, 99: snapshot.TypeList} {
		r, typ, _ := snapshot.OpenPayload(snapshot.AppendPayload(nil, 9, func(out *snapshot.Writer) { writeQuicklist(out, nil, q, maxNode) }))
		var got []string
		err := r.List(typ, func(element []byte) error {
			got = append(got, string(element))
			return nil
		})
		if err != nil || typ != wantType || !slices.Equal(got, want) {
			t.Errorf("nodes up to %d bytes: got a %v with %q, error %v", maxNode, typ, got, err)
		}
	}
}
