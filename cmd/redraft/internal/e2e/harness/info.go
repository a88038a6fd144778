package harness

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// Status returns a field of RAFT STATUS.
func (p *Node) Status(name string) (string, error) {
	answer, err := p.Ask("RAFT", "STATUS")
	if err != nil {
		return "", err
	}
	s, ok := client.Field(answer, name).(string)
	if !ok {
		return "", fmt.Errorf("RAFT STATUS has no %s", name)
	}
	return s, nil
}

// AppliedIndex returns the index of the last entry that a node has applied.
func (p *Node) AppliedIndex() string {
	p.T.Helper()
	index, err := p.Status("applied_index")
	if err != nil {
		p.T.Fatal(err)
	}
	return index
}

// InfoField returns a field of INFO. Tests poll fields, and INFO everything is expensive, so a simulation remembers their sections.
func (p *Node) InfoField(name string) (string, error) {
	remembered := new(sync.Map)
	if s := p.T.simulation; s != nil {
		remembered = &s.infoSections
	}
	sections := []string{"everything"}
	if strings.HasPrefix(name, "raft_") {
		sections = []string{"raft"}
	} else if known, ok := remembered.Load(name); ok {
		sections = []string{known.(string), "everything"}
	}
	for _, section := range sections {
		info, err := p.Ask("INFO", section)
		if err != nil {
			return "", err
		}
		for line := range strings.Lines(fmt.Sprint(info)) {
			if title, ok := strings.CutPrefix(line, "# "); ok {
				section = strings.TrimSpace(title)
			}
			if value, ok := strings.CutPrefix(line, name+":"); ok {
				remembered.Store(name, section)
				return strings.TrimSpace(value), nil
			}
		}
	}
	return "", fmt.Errorf("INFO of %s has no field %s", p.Name, name)
}

// Figure returns the value of a numeric field of INFO.
func (p *Node) Figure(section, name string) int64 {
	p.T.Helper()
	for line := range strings.SplitSeq(fmt.Sprint(p.Must("INFO", section)), "\r\n") {
		if text, ok := strings.CutPrefix(line, name+":"); ok {
			n, err := strconv.ParseInt(text, 10, 64)
			if err != nil {
				p.T.Fatal(err)
			}
			return n
		}
	}
	p.T.Fatalf("INFO %s has no %s", section, name)
	return 0
}

// AwaitInfo waits until the named field of INFO equals want.
func (p *Node) AwaitInfo(name, want string) {
	p.T.Helper()
	redistest.Eventually(p.T, fmt.Sprintf("%s to report %s:%s", p.Name, name, want), func() error {
		got, err := p.InfoField(name)
		if err == nil && got != want {
			err = errors.New("it reports " + got)
		}
		return err
	})
}

// AwaitArchived waits until the node's archive contains every entry that the node has applied so far.
func (p *Node) AwaitArchived() {
	p.T.Helper()
	want, _ := strconv.Atoi(p.AppliedIndex())
	redistest.Eventually(p.T, p.Name+" to archive its entries", func() error {
		text, err := p.InfoField("archive_last_index")
		if got, _ := strconv.Atoi(text); err == nil && got < want {
			err = fmt.Errorf("the archive ends with entry %d of %d", got, want)
		}
		return err
	})
}

// MemberIDs returns the ids of the members that a node knows, and how many of them are voters.
func (p *Node) MemberIDs() (ids []string, voters int, err error) {
	answer, err := p.Ask("RAFT", "MEMBERS")
	members, _ := answer.([]any)
	for _, m := range members {
		id, _ := client.Field(m, "id").(string)
		ids = append(ids, id)
		if client.Field(m, "voter") == int64(1) {
			voters++
		}
	}
	return ids, voters, err
}
