package overview

import (
	"errors"
	"net/url"
	"strconv"
	"strings"
	"unicode"
)

// ErrNoOverview means that a reply to INFO lacks the overview section, because the node runs an older version.
var ErrNoOverview = errors.New("the node has no INFO overview: it runs an earlier version")

// Parse returns the state of a cluster from an INFO reply that includes the overview section. It ignores other sections.
func Parse(info string) (Cluster, error) {
	f := parseFacts(info)
	if len(f.nodes) == 0 {
		return Cluster{}, ErrNoOverview
	}
	return f.judge(), nil
}

// facts are the lines of INFO overview, grouped by kind. docs/reference/status.md lists their fields.
type facts struct {
	cluster                                          record
	nodes, groups, members, copies, followers, waits records
}

// parseFacts reads the overview section of an INFO reply. It skips unknown lines, because a later version may add new kinds.
func parseFacts(info string) *facts {
	f := new(facts)
	lists := map[string]*records{"overview_node": &f.nodes, "overview_group": &f.groups, "overview_member": &f.members,
		"overview_copy": &f.copies, "overview_follower": &f.followers, "overview_wait": &f.waits}
	for line := range strings.Lines(info) {
		name, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), ":")
		if name == "overview_cluster" {
			f.cluster = parseRecord(value)
		} else if list := lists[strings.TrimRightFunc(name, unicode.IsDigit)]; list != nil {
			*list = append(*list, parseRecord(value))
		}
	}
	return f
}

// A record holds the fields of one line, by name. A missing field reads as "", 0 or false.
type record map[string]string

// parseRecord reads fields in the form a=1,b=2.
func parseRecord(text string) record {
	r := record{}
	for field := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(field, "=")
		r[name] = Printable(Unescape(value))
	}
	return r
}

// Unescape returns the text of a value in an INFO line of the form a=1,b=2. Nodes escape such values as in a URL.
func Unescape(value string) string {
	if plain, err := url.PathUnescape(value); err == nil {
		return plain
	}
	return value
}

// Printable replaces each unprintable character with U+FFFD, so that the result cannot control a terminal.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}

func (r record) is(name string) bool { return r[name] == "1" }

func (r record) number(name string) int64 { return r.numberOr(name, 0) }

func (r record) numberOr(name string, missing int64) int64 {
	if n, err := strconv.ParseInt(r[name], 10, 64); err == nil {
		return n
	}
	return missing
}

type records []record

// where returns the records in which a field has the given value.
func (list records) where(name, value string) (matches records) {
	for _, r := range list {
		if r[name] == value {
			matches = append(matches, r)
		}
	}
	return matches
}

// find returns the first record in which a field has the given value, or nil.
func (list records) find(name, value string) record {
	for _, r := range list {
		if r[name] == value {
			return r
		}
	}
	return nil
}

// of returns the records about the given group.
func (list records) of(group int) records { return list.where("group", strconv.Itoa(group)) }

// node returns the record of the node with the given ID, or nil.
func (f *facts) node(id string) record { return f.nodes.find("id", id) }

// self returns the record of the node that was asked.
func (f *facts) self() record { return f.nodes.find("self", "1") }

// copyAt returns the record of a node's copy of a group, or nil.
func (f *facts) copyAt(id string, group int) record { return f.copies.of(group).find("node", id) }
