package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Sample is the state of a node and its cluster at one moment.
type Sample struct {
	at         time.Time
	info       map[string]string // the fields of INFO
	members    []member          // sorted by address; empty if they are not known
	membersErr error             // why the members are not known
	groups     []group           // empty unless the cluster is spread
	groupsErr  error             // why the groups are not known
	// readErr is why a linearizable read would fail. If it is nil, readTime is how long such a read has taken.
	readErr  error
	readTime time.Duration
}

// A member is an element of the reply to RAFT MEMBERS.
type member struct {
	id, addr            string // addr is that for clients, or empty
	voter, leader, down bool
	lag, heard          int64 // entries, and ms since its last answer; each is -1 if unknown
}

// Sample asks the node for its state. That takes up to two seconds while there is no leader.
func (c *Conn) Sample() (*Sample, error) {
	began := time.Now()
	ready, err := c.pipeline(itemBytes, command{"RAFT", "READY"})
	if err != nil {
		return nil, err
	}
	s := &Sample{readErr: ready[0].err, readTime: time.Since(began)}
	info, err := c.do(textBytes, "INFO", "server", "clients", "memory", "persistence", "commandstats", "keyspace", "raft", "groups")
	if err != nil {
		return nil, err
	}
	s.at, s.info = time.Now(), pairs(info.text, "\r\n", ":")
	c.starting = s.info["raft_joined"] == "0"
	members, err := c.pipeline(itemBytes, command{"RAFT", "MEMBERS"})
	if err != nil {
		return nil, err
	}
	s.membersErr = members[0].err
	for _, m := range members[0].list {
		flag := func(name string) bool { return m.field(name).text == "1" }
		figure := func(name string) int64 { return number(cmp.Or(m.field(name).text, "-1")) } // older nodes lack some fields
		s.members = append(s.members, member{m.field("id").text, m.field("client_addr").text, flag("voter"), flag("leader"), flag("down"),
			figure("lag"), figure("heard_ms_ago")})
	}
	slices.SortStableFunc(s.members, func(a, b member) int { return cmp.Compare(a.addr, b.addr) })
	if err := c.readGroups(s); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Sample) number(field string) int64 { return number(s.info[field]) }

func (s *Sample) isSelf(m member) bool { return m.id == s.info["raft_node_id"] }

// name returns the member's address, or its ID while that is not known.
func (m member) name() string { return Printable(cmp.Or(m.addr, m.id)) }

// Name returns the address of the node; empty while it is not known.
func (s *Sample) Name() string {
	if i := slices.IndexFunc(s.members, s.isSelf); i >= 0 {
		return s.members[i].name()
	}
	return ""
}

// Others returns the addresses for clients of the other members. The first is the one that follows this node in Nodes. Members that are
// down come last.
func (s *Sample) Others() []string {
	var up, down []string
	self := slices.IndexFunc(s.members, s.isSelf)
	for _, m := range slices.Concat(s.members[self+1:], s.members[:max(0, self)]) {
		if m.addr != "" && m.down {
			down = append(down, m.addr)
		} else if m.addr != "" {
			up = append(up, m.addr)
		}
	}
	return append(up, down...)
}

// Status returns the most important thing to know about the node and its cluster, in a few words.
func (s *Sample) Status() Cell {
	down := 0
	for _, m := range s.members {
		if m.down {
			down++
		}
	}
	switch {
	case s.info["loading"] == "1" && s.number("loading_total_bytes") > 0:
		return Cell{fmt.Sprintf("Loading data: %s %%, %s left", Printable(s.info["loading_loaded_perc"]),
			formatSeconds(s.number("loading_eta_seconds"))), Warning}
	case s.info["loading"] == "1" && (s.info["raft_joined"] != "1" || s.readErr == nil): // otherwise the error says more
		return Cell{"Starting: loading data or joining the cluster", Warning}
	case s.readErr != nil && s.Name() != "" && s.info["raft_leader_id"] == "":
		return Cell{"No leader: an election needs a majority of the voters", Bad}
	case s.readErr != nil:
		return Cell{"Not ready: " + s.readErr.Error(), Bad}
	case s.leaderless() > 0:
		return Cell{fmt.Sprintf("Some slots are not available: no leader in %d of %d groups", s.leaderless(), len(s.groups)), Bad}
	case s.info["disk_writes_refused"] == "1":
		return Cell{"Writes are refused: the disks are full", Bad}
	case down > 0:
		return Cell{fmt.Sprintf("Available, with %d of %d nodes down", down, len(s.members)), Warning}
	case slices.ContainsFunc(s.groups, lacksCopies):
		return Cell{"Available, while groups wait for the copies of new members", Warning}
	case s.membersErr != nil:
		return Cell{"Available", Good}
	}
	return Cell{"Healthy", Good}
}

// A Fact is a figure with its name.
type Fact struct{ Name, Value string }

// Facts returns figures about the node that have no chart.
func (s *Sample) Facts() []Fact {
	keys := int64(0)
	for name, line := range s.info {
		if strings.HasPrefix(name, "db") {
			keys += number(pairs(line, ",", "=")["keys"])
		}
	}
	return []Fact{
		{"Keys", formatCount(keys)},
		{"Clients", formatCount(s.number("connected_clients"))},
		{"Term", formatCount(s.number("raft_term"))},
		{"Disk free", formatBytes(float64(s.number("disk_free_bytes")))},
		{"Uptime", formatSeconds(s.number("uptime_in_seconds"))},
	}
}

// Nodes returns the members of the cluster, as the node sees them.
func (s *Sample) Nodes() Table {
	t := Table{Title: "Nodes", Columns: []Column{{"Node", Word}, {"Role", Label}, {"Health", Label}, {"Lag", Figure},
		{"Last answer", Figure}, {"ID", Data}}}
	if s.membersErr != nil {
		t.Note = "The members are not known: " + s.membersErr.Error()
	}
	figure := func(n int64) Cell {
		if n < 0 {
			return Cell{unknown, Faint}
		}
		return plain(formatCount(n))
	}
	for _, m := range s.members {
		heard := figure(-1)
		if s.isSelf(m) {
			heard = Cell{"this node", Faint}
		} else if m.heard >= 0 {
			heard = plain(formatSeconds(m.heard/1000) + " ago")
		}
		t.add(plain(m.name()), s.role(m), s.health(m), figure(m.lag), heard, Cell{Printable(m.id), Faint})
	}
	return t
}

func (s *Sample) role(m member) Cell {
	switch {
	case !m.voter:
		return Cell{"non-voter", Faint}
	case m.down:
		return Cell{"voter", Faint}
	case m.leader:
		return Cell{"leader", Accent}
	case s.isSelf(m) && s.info["raft_state"] == "candidate":
		return Cell{"candidate", Warning}
	}
	return plain("follower")
}

// behindEntries is the lowest lag at which a member counts as behind. Under load, a healthy follower lags by a few entries.
const behindEntries = 1000

func (s *Sample) health(m member) Cell {
	switch {
	case m.down:
		return Cell{"down", Bad}
	case slices.Contains(strings.Split(s.info["disk_short_nodes"], ","), m.id):
		return Cell{"disk full", Bad}
	case s.isSelf(m) && s.readErr != nil:
		return Cell{"not ready", Warning}
	case m.heard < 0:
		return Cell{"unknown", Faint}
	case m.lag >= behindEntries:
		return Cell{"behind", Warning}
	}
	return Cell{"up", Good}
}

// commands returns how many commands the node's clients have sent since its start, and their execution time in µs. Commands that this
// package sends every second do not count, so that an idle node looks idle.
func (s *Sample) commands() (calls, micros int64) {
	own := []string{"auth", "info", "raft|ready", "raft|members", "raft|groups", "slowlog|get", "client|list"}
	for field, line := range s.info {
		if name, ok := strings.CutPrefix(field, "cmdstat_"); ok && !slices.Contains(own, name) {
			f := pairs(line, ",", "=")
			calls, micros = calls+number(f["calls"]), micros+number(f["usec"])
		}
	}
	return calls, micros
}
