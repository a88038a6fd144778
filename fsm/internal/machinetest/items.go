package machinetest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

// ScriptItem returns the item of an EVAL by the default user.
func ScriptItem(source string, keys ...string) []byte {
	return fsm.ForScript("default", machine.Item(append([]string{"EVAL", source, fmt.Sprint(len(keys))}, keys...)...))
}

// PartialItem returns the item of a command that may cover only the keys of its group.
func PartialItem(words ...string) []byte {
	return logitem.Header{Partial: true}.Append(nil, Args(words))
}

// InParts splits an item into parts of at most 1024 bytes. It returns the final item of the upload separately.
func InParts(id string, whole []byte) (parts [][]byte, last []byte) {
	seq, last := fsm.Split(id, whole, 1024)
	return slices.Collect(seq), last
}

// LongText is a value that InParts splits into several parts.
var LongText = strings.Repeat("0123456789", 300)

// WithToken returns the item that a RESP3 client's RAFT ONCE with the token name produces. Each of the lines is a command, and several
// lines form a transaction. In a line, ~ stands for a space within an argument.
func (l *Log) WithToken(name string, watched []byte, lines ...string) []byte {
	l.T.Helper()
	token := fsm.NewToken([]byte(name), "default")
	var items []logitem.Draft
	for _, line := range lines {
		var d logitem.Draft
		for word := range strings.FieldsSeq(line) {
			d.Args = append(d.Args, []byte(strings.ReplaceAll(word, "~", " ")))
		}
		spec, _ := l.Commands().Lookup(d.Args)
		token.Add(spec, 0, d.Args)
		if spec.Script != 0 {
			d = fsm.DraftScript("default", d)
		}
		items = append(items, d)
	}
	d := token.Draft(true, items[0])
	if len(items) > 1 {
		d = token.Draft(true, fsm.DraftTransaction(nil, watched, items))
	}
	if err := l.M.CheckItem(d.Encode()); err != nil {
		l.T.Fatal(err)
	}
	return d.Encode()
}

// Vouch watches keys in their present state, and returns them in the form that a transaction needs. It unwatches the keys before it
// returns.
func (l *Log) Vouch(keys ...string) []byte {
	l.T.Helper()
	var w watch.Watcher
	l.M.Watch(&w, l.DB, Args(keys))
	defer l.M.Unwatch(&w)
	watched, same := l.M.Vouch(&w)
	if !same {
		l.T.Fatal("a key has changed although no command has run")
	}
	return watched
}

// SetUser applies an item of ACL SETUSER and returns the reply.
func (l *Log) SetUser(name string, words ...string) string {
	var out reply.Recorder
	l.Apply([]reply.Sink{&out}, fsm.SetUser(name, words))
	return out.String()
}
