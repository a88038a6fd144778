// Package dialect lists the ways in which Redis 8.6 behaves differently from Redis 7.0. The parameter redis-version chooses one of the two.
//
// A Dialect is a table. Each field is one difference: the text of an error, a function that formats a value, or a switch. Handlers
// read fields, and never compare versions. A command or an option that Redis 7.0 lacks does not count as a difference: it works in
// both dialects.
//
// Scripts can store replies, so the tables are part of what Apply does. Changing them requires a feature level.
package dialect

import "github.com/redraftdb/redraft/fsm/value/number"

// A Version identifies a Dialect. The numbers are part of a wire format: they are sent along with the keys when slots move.
type Version int

// The versions. The zero value applies to a cluster in which redis-version is not set.
const (
	Redis70 Version = iota
	Redis86
)

// A Dialect says how one version of Redis behaves. It never changes, so goroutines may share it.
type Dialect struct {
	Name          string // the value of redis-version
	Release       string // what HELLO, INFO and scripts report
	ReleaseNumber int    // the same as a number, with one byte per component

	// Defaults overrides the defaults of parameters, and is keyed by name. These parameters must have the flag parameter.Explicit.
	Defaults map[string]string

	// AppendDouble appends a score, or a number that a script passes to a command.
	AppendDouble func(dst []byte, f float64) []byte

	Keys        Keys
	Hashes      Hashes
	Collections Collections
	SortedSets  SortedSets
	Streams     Streams
	Scripts     Scripts
	ACL         ACL
	Server      Server
	Cluster     Cluster
}

var dialects = [...]*Dialect{
	Redis70: {
		Name: "7.0", Release: "7.0.15", ReleaseNumber: 0x07000f, AppendDouble: number.AppendFloat,
		Keys: keys70, Hashes: hashes70, Collections: collections70, SortedSets: sortedSets70, Streams: streams70,
		Scripts: scripts70, ACL: acl70, Server: server70, Cluster: cluster70,
	},
	Redis86: {
		Name: "8.6", Release: "8.6.3", ReleaseNumber: 0x080603, AppendDouble: number.AppendShortest,
		Defaults: map[string]string{"set-max-listpack-entries": "128", "set-max-listpack-value": "64"},
		Keys:     keys86, Hashes: hashes86, Collections: collections86, SortedSets: sortedSets86, Streams: streams86,
		Scripts: scripts86, ACL: acl86, Server: server86, Cluster: cluster86,
	},
}

// Known reports whether v is one of the constants.
func (v Version) Known() bool { return 0 <= v && int(v) < len(dialects) }

// Dialect returns the table of a known version.
func (v Version) Dialect() *Dialect { return dialects[v] }

// Names returns the values of redis-version. The index of a name is its Version.
func Names() (names []string) {
	for i := range dialects {
		names = append(names, dialects[i].Name)
	}
	return names
}
