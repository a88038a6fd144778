package server

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/stats"
)

// A client is disconnected if it is idle for too long (timeout), does not read its replies (client-output-buffer-limit), or belongs
// to the largest while all clients use too much memory (maxmemory-clients). Clients beyond maxclients are refused.

// disconnect ends the sessions of clients that are idle for too long, exceed their output limit, or use too much memory. It also
// records the sizes of their buffers and the memory of all clients.
func (s *Server) disconnect(now time.Time) {
	idle := s.node.Config.Int("timeout") * 1000
	maxClockAge := idleTickEvery.Milliseconds() // session.active comes from the coarse clock, so it may be this much too early
	var largest stats.BufferSizes
	all, limit := int64(0), s.node.Config.ClientMemory(s.node.Machine.MaxMemory())
	var sizes []clientSize
	for _, ss := range s.sessions.all() {
		ss.trimBuffers(now)
		if ss.isReplica() { // package replicas has its limits, and its memory is shared
			continue
		}
		f := ss.figures()
		largest = largest.Max(stats.BufferSizes{Query: f.queued + f.spare, Reply: f.room + f.waiting})
		switch {
		case ss.overdue(now):
			ss.cutOff()
		case idle > 0 && !ss.turnLock.busy() && !ss.quiet() && now.UnixMilli()-ss.active.Load() > idle+maxClockAge:
			ss.killSoon()
		}
		if ss.killed.Load() {
			continue // its memory is about to be freed
		}
		all += f.total()
		if limit > 0 {
			sizes = append(sizes, clientSize{ss, f.total()})
		}
	}
	if limit > 0 && all > limit {
		all -= s.evictClients(sizes, all-limit)
	}
	s.node.Stats.ClientMemory.Store(all)
	s.node.Stats.Buffers.Sample(now, largest)
}

// clientSize is the memory that a session uses.
type clientSize struct {
	session *session
	bytes   int64
}

// evictClients ends the largest sessions until excess bytes are freed, and returns how many bytes are. Sessions with CLIENT
// NO-EVICT are exempt.
func (s *Server) evictClients(sizes []clientSize, excess int64) (freed int64) {
	slices.SortFunc(sizes, func(a, b clientSize) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, c := range sizes {
		if freed >= excess {
			break
		}
		if c.session.profile().noEvict {
			continue
		}
		freed += c.bytes
		s.node.Stats.Evicted.Add(1)
		s.node.Log.Info("client evicted: the memory of all clients exceeds maxmemory-clients", "client",
			string(c.session.appendLine(nil, time.Now())))
		c.session.killSoon()
	}
	return freed
}

// overdue reports whether the waiting output exceeds the hard limit, or the soft limit for too long. Only tick calls it.
func (s *session) overdue(now time.Time) bool {
	waiting, limit := s.waiting(), s.srv.node.Settings.OutputLimits.Load()[s.class()]
	return s.exceedsSoft(limit, waiting, now) || s.overLimit(waiting)
}

// exceedsSoft reports whether the waiting output, in bytes, has been at the soft limit for too long. Only tick calls it.
func (r *replyState) exceedsSoft(limit config.OutputLimit, waiting int64, now time.Time) bool {
	switch {
	case limit.Soft == 0 || waiting < limit.Soft:
		r.softLimitSince = time.Time{}
	case r.softLimitSince.IsZero():
		r.softLimitSince = now
	}
	return !r.softLimitSince.IsZero() && now.Sub(r.softLimitSince) >= time.Duration(limit.Seconds)*time.Second
}

// cutOff ends a session that exceeds its output limit. It may be called under the machine's lock.
func (s *session) cutOff() {
	s.srv.node.Log.Warn("client disconnected: its waiting output exceeds client-output-buffer-limit", "client", s.id, "addr", s.conn.remote)
	s.killSoon()
}

// waiting returns how many bytes of output wait for the client. Replies that the present batch collects do not count.
func (s *session) waiting() int64 { return s.conn.waiting.Load() + s.outbox.Size() }

// overLimit reports whether n bytes of waiting output reach the hard limit of the client.
func (s *session) overLimit(n int64) bool {
	hard := s.srv.node.Settings.OutputLimits.Load()[s.class()].Hard
	return hard > 0 && n >= hard
}

// class returns the class of the client, for its output limit. Any goroutine may call it.
func (s *session) class() config.ClientClass {
	switch {
	case s.isReplica():
		return config.ReplicaClient
	case s.subscriber.Subscribed():
		return config.PubSubClient
	}
	return config.NormalClient
}

// reservedFiles is the number of open files that are not available for clients: the log, snapshots and connections between
// nodes need them. Options.PeerFiles are reserved in addition.
const reservedFiles = 96

// possibleClients returns how many clients the limit on open files allows. The Go runtime has raised the soft limit to the hard
// limit.
func (s *Server) possibleClients() int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil || limit.Cur > math.MaxInt64 {
		return math.MaxInt64
	}
	return max(1, int64(limit.Cur)-reservedFiles-int64(s.options.PeerFiles))
}

// lowerMaxclients lowers maxclients to possibleClients, as Redis does at its start.
func (s *Server) lowerMaxclients() {
	if wanted, possible := s.node.Config.Int("maxclients"), s.possibleClients(); wanted > possible {
		s.node.Log.Warn("maxclients was lowered, because of the limit on open files", "wanted", wanted, "maxclients", possible)
		s.node.Config.Adjust("maxclients", strconv.FormatInt(possible, 10))
	}
}

// applyMaxclients refuses more than possibleClients.
func (s *Server) applyMaxclients(value string) error {
	n, err := strconv.ParseInt(value, 10, 64)
	if possible := s.possibleClients(); err == nil && n > possible {
		err = fmt.Errorf("The operating system is not able to handle the specified number of clients, try with %d", possible)
	}
	return err
}
