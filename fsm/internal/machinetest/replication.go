package machinetest

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// ReplicationLog is a Log whose replication stream is on.
type ReplicationLog struct {
	*Log
	Position fsm.ReplicationPosition // the end of Data
	Data     []byte                  // what Sent has not returned yet
	Jumps    int                     // how often new data did not begin where the previous data had ended
}

// NewReplicationLog returns a ReplicationLog at the newest feature level, with some settings.
func NewReplicationLog(t *testing.T, settings ...fsm.Setting) *ReplicationLog {
	l := &ReplicationLog{Log: NewLog(t)}
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel),
		fsm.SetParameters(append(settings, fsm.Setting{Name: "repl-ping-replica-period", Value: "10"})...), fsm.StartReplication())
	l.Listen()
	l.Jumps = 0
	return l
}

// Listen makes the log receive the stream of its machine.
func (l *ReplicationLog) Listen() {
	l.M.OnReplication(func(from fsm.ReplicationPosition, data []byte) {
		if from != l.Position {
			l.Jumps++
		}
		l.Data = append(l.Data, data...)
		l.Position = fsm.ReplicationPosition{ID: from.ID, Offset: from.Offset + int64(len(data))}
	})
}

// Sent returns the commands that were replicated since the last call, separated by semicolons. The payload of RESTORE is shown as its
// version.
func (l *ReplicationLog) Sent() string {
	var commands []string
	for in := bufio.NewReader(bytes.NewReader(l.Data)); ; {
		var n int
		if _, err := fmt.Fscanf(in, "*%d\r\n", &n); err != nil {
			break
		}
		words := make([]string, n)
		for i := range words {
			var word reply.Recorder
			if err := ReadReply(in, &word); err != nil {
				l.T.Fatalf("%v in %q", err, l.Data)
			}
			words[i], _ = Unquote(word.String())
		}
		if words[0] == "RESTORE" {
			words[3] = fmt.Sprint("v", words[3][len(words[3])-10]) // a payload ends with 2 bytes of version and 8 of checksum
		}
		commands = append(commands, strings.Join(words, " "))
	}
	l.Data = nil
	return strings.Join(commands, "; ")
}

// ExpectStream runs a script whose lines have the form "commands → expected stream". Semicolons separate the commands.
// "+n" in place of a command lets n ms pass.
func (l *ReplicationLog) ExpectStream(script string) {
	l.T.Helper()
	l.ExpectOutput(l.Sent, script)
}

// ExpectOutput is like ReplicationLog.ExpectStream, but for any output of the machine.
func (l *Log) ExpectOutput(sent func() string, script string) {
	l.T.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		commands, want, _ := strings.Cut(line, "→")
		for text := range strings.SplitSeq(commands, ";") {
			var ms int64
			if _, err := fmt.Sscanf(strings.TrimSpace(text), "+%d", &ms); err == nil {
				l.Stamp += ms
				l.Apply(nil)
			} else if answer := l.Ask(strings.Fields(text)...); strings.HasPrefix(answer, "-") {
				l.T.Errorf("%s: %s", text, answer)
			}
		}
		if got := sent(); got != strings.TrimSpace(want) {
			l.T.Errorf("%s sends\n%s, want\n%s", strings.TrimSpace(commands), got, strings.TrimSpace(want))
		}
	}
}

// ReplicatedCommands returns WriteCommands, the subcommands of XGROUP that write, and PFCOUNT.
func ReplicatedCommands(table *command.Table) []*command.Spec {
	xgroup, _ := table.Lookup([][]byte{[]byte("xgroup")})
	pfcount, _ := table.Lookup([][]byte{[]byte("pfcount"), nil})
	return append(slices.DeleteFunc(slices.Concat(WriteCommands(table), xgroup.Sub), func(s *command.Spec) bool { return !s.IsLogged() }),
		pfcount)
}

// ReplicatedCommand is like RandomCommand, but with so few keys and fields that most commands change something, and with deadlines in the
// near future.
func ReplicatedCommand(rnd *rand.Rand, specs []*command.Spec) [][]byte {
	if rnd.IntN(4) == 0 {
		return RandomCommand(rnd, specs)
	}
	spec := specs[rnd.IntN(len(specs))]
	return RandomCall(rnd.IntN, spec, func(a *usage.Argument) []byte {
		if spec.Group == "stream" {
			if arg := StreamArgument(rnd, spec, a); arg != nil {
				return arg
			}
		}
		switch {
		case a.Type == usage.Key:
			key := RandomArgument(rnd, spec, a)
			return fmt.Appendf(key[:bytes.IndexByte(key, ':')+1], "%d", rnd.IntN(6))
		case a.Type == usage.UnixTime, strings.HasSuffix(a.Name, "seconds"):
			return soonTime(rnd, a.Name)
		case a.Name == "field":
			return fmt.Appendf(nil, "field:%d", rnd.IntN(8))
		}
		return RandomArgument(rnd, spec, a)
	})
}

// DescribeKeys returns a description of each key of a machine, expired or not. It leaves out what replicas are not told: encodings,
// deadlines of fields, and when consumers were seen.
func DescribeKeys(m *fsm.Machine) map[string]string {
	all := map[string]string{}
	for number, db := range Core(m).State().Databases {
		db.Each(func(ref keyspace.Ref) {
			all[fmt.Sprintf("%q of database %d", db.Key(ref), number)] = fmt.Sprintf("deadline %d, %s", ref.Deadline(), describeValue(db, ref))
		})
	}
	return all
}

func describeValue(db *keyspace.Database, ref keyspace.Ref) string {
	var parts []string
	switch ref.Type() {
	case keyspace.TypeHash:
		h := db.HashAt(ref)
		h.Each(func(field, v value.Value) bool {
			parts = append(parts, fmt.Sprintf("%q=%q", field, v))
			return true
		})
		slices.Sort(parts)
		return strings.Join(parts, " ")
	case keyspace.TypeStream:
		s := db.StreamAt(ref)
		parts = append(parts, fmt.Sprint(s.Len(), s.FirstID, s.LastID, s.MaxDeletedID, s.EntriesAdded))
		s.EachGroup(func(g *stream.Group) {
			parts = append(parts, fmt.Sprint("group ", g.Name(), g.LastID, g.EntriesRead))
			g.EachConsumer(func(c *stream.Consumer) { parts = append(parts, c.Name()) })
			g.EachPending(nil, stream.ID{}, func(p stream.Pending) bool {
				parts = append(parts, fmt.Sprint(p.ID, p.Consumer(), p.DeliveryTime, p.DeliveryCount))
				return true
			})
		})
	}
	return fmt.Sprintf("digest %x %s", db.DigestValue(ref), parts)
}
