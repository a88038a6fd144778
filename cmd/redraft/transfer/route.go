package transfer

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	redisspec "github.com/redraftdb/redraft/fsm/command"
)

// This file decides which redraft node gets a command, and retries failed writes.

// routes is what is known about the nodes of a cluster. With the zero value, all commands go to the node that the user has named.
type routes struct {
	members []string // the nodes to fail over to, in order; members[0] is in use
	leader  string   // the address to which members[0] redirected us, if any
	owners  []string // in cluster mode, the address of the master of each slot; nil until learnOwners has found them
}

// learnMembers fetches the cluster's members, so that commands can fail over to them. If the user may not run RAFT MEMBERS, only
// the node at s.addr is used.
func (s *server) learnMembers(ctx context.Context) {
	reply, _ := s.database(0).do(ctx, "RAFT", "MEMBERS")
	members := []string{s.addr}
	for _, m := range asList(reply) {
		if addr := asText(mapValue(m, "client_addr")); addr != "" && addr != s.addr {
			members = append(members, addr)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.routes.members = members
}

// currentNode returns the address that gets the commands which are not routed by a key.
func (s *server) currentNode() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.routes.members) > 0 {
		return cmp.Or(s.routes.leader, s.routes.members[0])
	}
	return cmp.Or(s.routes.leader, s.addr)
}

// reroute changes currentNode after an error from the node at addr. After MOVED from a redraft node, it switches to the node that MOVED
// names. After any other error it goes back to a member, which knows the new leader. If the current member is down or has no majority, it
// picks the next member.
func (s *server) reroute(addr string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &s.routes
	r.leader = s.movedTo(err)
	unavailable := !isReply(err) || hasCode(err, "CLUSTERDOWN", "LOADING")
	if unavailable && len(r.members) > 0 && r.members[0] == addr {
		r.members = append(r.members[1:], addr)
	}
}

// movedTo returns the address in a MOVED from a redraft node, or an empty string for any other error.
func (s *server) movedTo(err error) string {
	words := strings.Fields(replyText(err))
	if s.clusterID == "" || len(words) != 3 || words[0] != "MOVED" {
		return ""
	}
	i := max(0, strings.LastIndexByte(words[2], ':'))
	return net.JoinHostPort(strings.Trim(words[2][:i], "[]"), words[2][i+1:]) // an IPv6 address may come with or without brackets
}

// isRepeatable reports whether a command that has failed should be sent again.
func (s *server) isRepeatable(err error) bool { return isTemporary(err) || s.movedTo(err) != "" }

// slotOwners returns routes.owners. The caller must not change the slice.
func (s *server) slotOwners() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.routes.owners
}

// learnOwners asks for the masters of the slots. If the node does not report them, writes are routed by MOVED redirections alone.
func (s *server) learnOwners(ctx context.Context) {
	owners, _ := s.readOwners(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.routes.owners = owners
}

// dialMember connects with TLS to a node whose address came from the cluster. The nodes may share a certificate, or each may have its own,
// so it accepts a certificate for either the configured name or the host in addr.
func (s *server) dialMember(ctx context.Context, network, addr string) (net.Conn, error) {
	secure := s.options.TLSConfig.Clone()
	conn, err := s.dial(ctx, network, addr, secure)
	if _, wrongName := errors.AsType[x509.HostnameError](err); wrongName {
		secure.ServerName = "" // verify the certificate against the host in addr instead
		return s.dial(ctx, network, addr, secure)
	}
	return conn, err
}

// A keyWrite is a command that changes one key, with its latest result.
type keyWrite struct {
	key     string
	command command
	result
	uncertain bool // an attempt failed, but may still have been applied
}

// writeEach sends each write to the node for its key, and sets its result. After a temporary failure it retries only the writes that have
// failed, so the results of the others stay valid. It gives up when no write has completed for retryFor.
func (d database) writeEach(ctx context.Context, writes []*keyWrite) error {
	var giveUp time.Time
	for attempt := 0; ; attempt++ {
		var failed []*keyWrite
		for addr, nodeWrites := range d.byNode(writes) {
			failed = append(failed, d.at(addr).tryWrites(ctx, nodeWrites)...)
		}
		if len(failed) == 0 {
			return nil
		}
		if attempt == 0 || len(failed) < len(writes) {
			giveUp = time.Now().Add(retryFor)
		}
		writes = failed
		moved := slices.ContainsFunc(failed, func(w *keyWrite) bool { return hasCode(w.err, "MOVED") })
		failure := func() error { return cmp.Or(context.Cause(ctx), fmt.Errorf("%s: %w", d.addr, failed[0].err)) }
		if time.Now().After(giveUp) {
			return failure()
		}
		firstRedirect := attempt == 0 && moved // followed without a pause
		if !firstRedirect {
			slept := sleep(ctx, retryPause)
			if !slept {
				return failure()
			}
		}
		if moved || d.slotOwners() != nil {
			d.learnOwners(ctx)
		}
	}
}

// byNode groups writes by the address that gets them.
func (s *server) byNode(writes []*keyWrite) map[string][]*keyWrite {
	owners := s.slotOwners()
	addr := s.currentNode()
	groups := map[string][]*keyWrite{}
	for _, w := range writes {
		if owners != nil {
			addr = owners[redisspec.Slot([]byte(w.key))]
		}
		groups[addr] = append(groups[addr], w)
	}
	return groups
}

// tryWrites sends writes once to d.node, and returns those that have to be retried.
func (d database) tryWrites(ctx context.Context, writes []*keyWrite) (failed []*keyWrite) {
	commands := make([]command, len(writes))
	for i, w := range writes {
		commands[i] = w.command
	}
	for i, r := range d.send(ctx, commands) {
		w := writes[i]
		w.result = r
		if r.err != nil && d.isRepeatable(r.err) {
			w.uncertain = w.uncertain || mayBeApplied(r.err)
			failed = append(failed, w)
		}
	}
	if len(failed) > 0 {
		d.reroute(d.node, failed[0].err)
	}
	return failed
}

// mayBeApplied reports whether a write may have been applied in spite of its error.
func mayBeApplied(err error) bool {
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Op == "dial" {
		return false
	}
	return !isReply(err) || hasCode(err, "UNCERTAIN")
}
