package session

import (
	"cmp"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/server/internal/groups"
)

// registry holds the connected sessions.
type registry struct {
	mu   sync.Mutex
	byID map[uint64]*session
	next uint64
	wait sync.WaitGroup
}

// add calls create with a new ID, and adds the session that it returns.
func (l *registry) add(create func(id uint64) *session) *session {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byID == nil {
		l.byID = map[uint64]*session{}
	}
	l.next++
	s := create(l.next)
	l.byID[s.id] = s
	l.wait.Add(1)
	return s
}

func (l *registry) remove(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byID[s.id] == s {
		delete(l.byID, s.id)
		l.wait.Done()
	}
}

// blocked returns what the session with this ID waits for, or nil if it does not wait or does not exist.
func (l *registry) blocked(id uint64) *groups.Blocked {
	if s := l.get(id); s != nil {
		return s.client.Blocked.Load()
	}
	return nil
}

// get returns the session with this ID, or nil.
func (l *registry) get(id uint64) *session {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byID[id]
}

// count returns the number of sessions, including those that are being ended.
func (l *registry) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.byID)
}

// all returns all sessions in no particular order, except those that are being ended.
func (l *registry) all() []*session {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]*session, 0, len(l.byID))
	for _, s := range l.byID {
		if !s.life.killed.Load() {
			all = append(all, s)
		}
	}
	return all
}

// list returns the sessions, the oldest first.
func (l *registry) list() []*session {
	list := l.all()
	slices.SortFunc(list, func(a, b *session) int { return cmp.Compare(a.id, b.id) })
	return list
}

// newID returns an ID that no session will ever have.
func (l *registry) newID() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.next++
	return l.next
}
