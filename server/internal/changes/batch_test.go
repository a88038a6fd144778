package changes

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/server/internal/bigbuf"
	"github.com/redraftdb/redraft/server/internal/changes/reader"
	"github.com/redraftdb/redraft/server/resp"
)

// TestLargeChangeIsMovedIntact: no part of a change is freed before it has been encoded.
func TestLargeChangeIsMovedIntact(t *testing.T) {
	for _, size := range []int{100, bigbuf.Large} {
		word := bytes.Repeat([]byte("x"), size)
		var commands changefeed.Commands
		var want resp.Writer
		for len(commands) < bigbuf.Large+mib {
			commands = commands.Append("del", word)
			want.Array(2)
			want.Text("DEL")
			want.Bulk(word)
		}
		if bound := len(commands) + reader.Framing(commands); len(want.Buf) > bound {
			t.Errorf("words of %d bytes: the reply has %d bytes, want at most %d", size, len(want.Buf), bound)
		}
		var b batch
		b.add(reader.ID{}, &changefeed.Record{Kind: changefeed.Write, Commands: commands})
		if !bytes.HasSuffix(b.changes.Buf, want.Buf) {
			t.Errorf("words of %d bytes: the reply has other commands", size)
		}
	}
}
