package foreign

import (
	"bytes"
	"fmt"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/wire"
)

// wrapPrefix marks a PING message that carries a change to an index definition. All servers that replicate from redraft get the same
// stream, and some do not support search. They would fail on an FT command, and discard the transaction around it. So the command is sent
// as the message of a PING, which only redraft interprets.
const wrapPrefix = "redraft-index:"

// Wrap returns the message of the PING that stands for a command.
func Wrap(name string, args ...[]byte) []byte {
	message := wire.AppendBytes([]byte(wrapPrefix), name)
	for _, arg := range args {
		message = wire.AppendBytes(message, arg)
	}
	return message
}

// Unwrap returns the command that a PING stands for. It returns any other command as it is. The result shares memory with args.
func Unwrap(args [][]byte) (inner [][]byte, err error) {
	if len(args) != 2 || !command.IsWord(args[0], "PING") || !bytes.HasPrefix(args[1], []byte(wrapPrefix)) {
		return args, nil
	}
	r := wire.NewReader(args[1][len(wrapPrefix):])
	for r.Len() > 0 {
		inner = append(inner, r.Bytes())
	}
	if r.Failed() || len(inner) == 0 || Plain(inner) == nil {
		return nil, fmt.Errorf("unknown change of a search index: %.64q", args[1])
	}
	return inner, nil
}
