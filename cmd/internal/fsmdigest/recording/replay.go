package recording

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
)

// entriesPerLine is the number of entries that one line of digests covers.
const entriesPerLine = 250

// Digests applies the entries, and returns lines with the checksums of their replies, and of the snapshots of all groups after them.
// table has the commands that scripts can call. If restart is set, each machine is restored from its snapshot after each line, which must
// make no difference.
func Digests(entries []Entry, table *command.Table, restart bool) (string, error) {
	var lines bytes.Buffer
	c := cluster{table: table}
	replies := crc32.NewIEEE()
	for i, e := range entries {
		c.apply(e, replies)

		last := i+1 == len(entries) || entries[i+1].Cluster != e.Cluster
		if (i+1)%entriesPerLine != 0 && !last {
			continue
		}
		snapshots, err := c.checksum(restart)
		if err != nil {
			return "", fmt.Errorf("after entry %d: %w", i+1, err)
		}
		fmt.Fprintf(&lines, "entries=%d replies=%08x snapshots=%08x\n", i+1, replies.Sum32(), snapshots)
		replies.Reset()
		if last {
			c.groups = nil
		}
	}
	return lines.String(), nil
}

// A cluster has a machine for each group.
type cluster struct {
	table  *command.Table
	groups []*fsm.Machine
}

func (c *cluster) newMachine(group int) *fsm.Machine {
	m := fsm.New()
	if group != 0 {
		m = fsm.NewDataMachine(group)
	}
	m.SetCommandTable(c.table)
	return m
}

// apply applies an entry, and writes its replies.
func (c *cluster) apply(e Entry, replies io.Writer) {
	for len(c.groups) <= e.Group {
		c.groups = append(c.groups, c.newMachine(len(c.groups)))
	}
	recorders := make([]reply.Recorder, len(e.Items))
	sinks := make([]any, len(e.Items))
	for i := range sinks {
		sinks[i] = &recorders[i]
	}
	c.groups[e.Group].Apply(e.Index, e.Term, e.Time, e.Seed, e.Items, sinks)
	for i := range recorders {
		_, _ = fmt.Fprintln(replies, withoutWording(recorders[i].String())) // a hash cannot fail
	}
}

// withoutWording removes the texts of errors and status replies, such as help, which a release may reword. If a script stores such a
// text, the snapshots show it.
func withoutWording(reply string) string {
	var kept strings.Builder
	for line := range strings.Lines(reply) {
		line = strings.TrimLeft(line, " ")
		if line[0] == '-' || line[0] == '+' {
			line = line[:1]
		}
		kept.WriteString(line)
	}
	return kept.String()
}

// checksum returns the checksum of all groups' snapshots. If restart is set, it replaces the machines with restored ones.
func (c *cluster) checksum(restart bool) (sum uint32, err error) {
	for group, m := range c.groups {
		write, release, err := m.Snapshot()
		if err != nil {
			return 0, err
		}
		var file bytes.Buffer
		err = write(&file)
		release()
		if err != nil {
			return 0, err
		}
		sum = crc32.Update(sum, crc32.IEEETable, file.Bytes())

		if restart {
			c.groups[group] = c.newMachine(group)
			err = c.groups[group].Restore(&file)
			if err != nil {
				return 0, err
			}
		}
	}
	return sum, nil
}
