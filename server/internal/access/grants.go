package access

import (
	"bytes"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
)

// keptArgs is how many arguments of a command a rule about commands may name: the command, and its first argument.
const keptArgs = 2

// maxKeptBytes is the length at which a kept argument is cut off.
const maxKeptBytes = 1024

// Grants holds the commands of one client that go on after they were authorized. The client's session changes it, and any goroutine may
// read it. The zero value holds none.
type Grants struct {
	mu      sync.Mutex
	waiting grant   // the command that may be blocked; its spec is nil if there is none
	streams []grant // the commands after which the client gets messages, one for each spec
}

type grant struct {
	spec  *command.Spec
	place acl.Place
	args  [][]byte
}

// BeginWait records a command that may block. args must not change until EndWait.
func (g *Grants) BeginWait(place acl.Place, spec *command.Spec, args [][]byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting = grant{spec, place, args}
}

// EndWait undoes BeginWait.
func (g *Grants) EndWait() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting = grant{}
}

// IsWaiting reports whether BeginWait is in effect.
func (g *Grants) IsWaiting() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.waiting.spec != nil
}

// AddStream records a command after which the client gets messages without asking, such as MONITOR.
func (g *Grants) AddStream(spec *command.Spec, args [][]byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if slices.ContainsFunc(g.streams, func(s grant) bool { return s.spec == spec }) {
		return
	}
	var kept [][]byte
	for _, arg := range args[:min(len(args), keptArgs)] {
		kept = append(kept, bytes.Clone(arg[:min(len(arg), maxKeptBytes)]))
	}
	g.streams = append(g.streams, grant{spec: spec, args: kept})
}

// EndStreams undoes all calls of AddStream.
func (g *Grants) EndStreams() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.streams = nil
}

// ForbidsWait reports whether u may not run the command that is waiting.
func (g *Grants) ForbidsWait(u *acl.User) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	w := &g.waiting
	return w.spec != nil && u.CheckAt(w.place, w.spec, w.args).Reason != acl.Allowed
}

// ForbidsStreams reports whether u may not use one of the commands that were passed to AddStream. It does not check their channels, because
// the client's subscriptions have changed since.
func (g *Grants) ForbidsStreams(u *acl.User) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.ContainsFunc(g.streams, func(s grant) bool { return u.Check(s.spec, s.args).Reason == acl.DeniedCommand })
}
