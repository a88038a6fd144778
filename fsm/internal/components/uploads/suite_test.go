package uploads_test

import (
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/components/uploads"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, uploads.Component(), func(l *componenttest.Log) {
		l.Set("max-upload-bytes", "2mb")
		// send applies the parts of a long command, and returns the last item.
		send := func(id string) []byte {
			t.Helper()
			parts, last := uploads.Split(id, machine.Item("SET", id, strings.Repeat("x", 1500)), 1024)
			for part := range parts {
				l.Apply(part)
			}
			return last
		}
		last := send("completed")
		send("dropped")
		l.Wait(time.Second)
		send("abandoned")
		l.Apply(last)
		l.Want("STRLEN completed", ":1500")
		l.Apply(uploads.DropParts("dropped"))
	})
}
