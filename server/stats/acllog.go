package stats

import (
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// MaxClientInfo is the length in bytes at which ACLLog truncates ACLLogEntry.Client. A limit is needed because CLIENT LIST shows client
	// names of any length.
	MaxClientInfo = 1 << 10

	aclLogWindow = time.Minute // equal denials within this time share an entry
	aclLogScan   = 10          // number of newest entries that are checked for an equal denial
)

// ACLLog keeps the newest denials by access control lists, for ACL LOG. The zero ACLLog is empty.
type ACLLog struct {
	mu      sync.Mutex
	entries []ACLLogEntry // newest first
	nextID  int64
}

// Denial says what was denied to a user.
type Denial struct {
	Reason  string // "auth", "command", "key", "channel" or "database"
	Context string // "toplevel", "multi" or "lua"
	Object  string // the command, key, channel or database
	User    string
}

// ACLLogEntry is a denial, or a series of equal denials, each within a minute of the previous one.
type ACLLogEntry struct {
	Denial
	Count  int64
	Time   time.Time // time of the last denial
	Client string    // the client, as CLIENT LIST showed it at the last denial

	ID      int64     // entries are numbered from 0; Reset does not restart the numbering
	Created time.Time // time of the first denial
}

// Add adds a denial. If that needs a new entry, at most maxLen entries are kept.
func (l *ACLLog) Add(d Denial, client string, maxLen int) {
	d.Object, d.User = Truncate(d.Object), Truncate(d.User)
	if len(client) > MaxClientInfo {
		client = strings.Clone(client[:MaxClientInfo])
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e := ACLLogEntry{Denial: d, Count: 1, Time: time.Now(), Client: client}
	recent := l.entries[:min(len(l.entries), aclLogScan)]
	if i := slices.IndexFunc(recent, func(o ACLLogEntry) bool { return o.Denial == d && e.Time.Sub(o.Time) <= aclLogWindow }); i >= 0 {
		e.Count += l.entries[i].Count
		e.ID = l.entries[i].ID
		e.Created = l.entries[i].Created
		l.entries = slices.Delete(l.entries, i, i+1)
	} else {
		e.ID = l.nextID
		e.Created = e.Time
		l.nextID++
	}
	l.entries = slices.Insert(l.entries, 0, e)
	if e.Count == 1 {
		l.entries = l.entries[:min(len(l.entries), maxLen)]
	}
}

// Newest returns up to n entries, newest first.
func (l *ACLLog) Newest(n int) []ACLLogEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries[:min(len(l.entries), n)])
}

// Reset removes all entries.
func (l *ACLLog) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}
