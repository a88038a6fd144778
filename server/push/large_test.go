package push

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/resp"
)

type patientClient struct{ Client }

func (patientClient) Closed() bool       { return false }
func (patientClient) Overflows(int) bool { return false }

func TestLargeMessagesKeepTheirPlaces(t *testing.T) {
	text := strings.Repeat("x", minLargeSize)
	o, m := NewOutbox(patientClient{}), NewSizedMessage(len(text), func(w *resp.Writer) { w.WriteRaw([]byte(text)) })
	o.Enable()
	o.PushBytes([]byte("a"))
	o.Push(m)
	o.Fence()
	o.Push(m)
	o.PushBytes([]byte("b"))
	for i, want := range []string{"a" + text, text + "b", ""} {
		if got := string(o.Take()); got != want {
			t.Errorf("call %d of Take returned %d bytes, want %d others", i+1, len(got), len(want))
		}
	}
}
