package relay

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/server/resp"
)

func TestCommandsAreEncodedInPieces(t *testing.T) {
	commands := Commands{make([][]byte, 100_000)}
	for _, n := range []int{0, 9, 10, 99, 100, maxCopied - 1, maxCopied, maxCopied + 1, 10 * maxCopied} {
		commands = append(commands, [][]byte{[]byte("ECHO"), bytes.Repeat([]byte("x"), n)})
	}
	var want []byte
	for _, args := range commands {
		want = resp.AppendCommand(want, args)
	}
	var got bytes.Buffer
	w := frameWriter{conn: &got}
	w.writeCommands(commands)
	w.flush()
	if !bytes.Equal(got.Bytes(), want) || commands.Size() != len(want) {
		t.Errorf("%d bytes were written and %d announced, want the %d of AppendCommand", got.Len(), commands.Size(), len(want))
	}
	if cap(w.buf) > 2*maxCopied {
		t.Errorf("the buffer has grown to %d bytes", cap(w.buf))
	}
}
