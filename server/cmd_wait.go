package server

import (
	"math"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
)

func waitCommands() []*command.Spec {
	const categories = command.CatOnly | command.CatConnection
	tips := []string{"request_policy:all_shards", "response_policy:agg_min"}
	return []*command.Spec{
		{Name: "wait", Usage: "numreplicas timeout:integer", Summary: "Wait until a number of replicas have the writes of the connection",
			Since: "3.0.0", Group: "generic", Complexity: "O(1)", Flags: command.NoScript,
			Categories: categories, Tips: tips, Handler: handler(waitCommand)},
		{Name: "waitaof", Usage: "numlocal numreplicas timeout:integer", Summary: "Wait until a number of nodes have the writes of the connection in their logs on disk",
			Since: "7.2.0", Group: "generic", Complexity: "O(1)", Flags: command.NoScript, Categories: categories, Tips: tips,
			Handler: handler(waitaofCommand), Differs: "The log corresponds to the AOF of Redis. A write is on disk before its reply is sent. Followers accept the command, too."},
	}
}

const waitPoll = 5 * time.Millisecond // interval at which a waiting session checks its condition

// waitCommand returns the number of replicas that have the connection's last write on disk. An acknowledged write is already on a
// majority. For more replicas, the node relies on the progress that they report.
func waitCommand(s *session, args [][]byte, out reply.Sink) {
	want, ok := fsm.ParseInt(args[1])
	if !ok {
		out.Error(errs.NotInteger)
		return
	}
	limit, text := waitLimit(args[2])
	if text != "" {
		out.Error(text)
		return
	}
	enough := func() bool {
		_, replicas := s.leastCopies()
		return replicas >= want
	}
	if s.awaitReplicas(limit, enough) == groups.EndError {
		out.Error(errs.Unblocked)
		return
	}
	_, replicas := s.leastCopies()
	out.Int(replicas)
}

// waitaofCommand returns whether this node has the connection's last write in its log on disk, and how many replicas have it.
func waitaofCommand(s *session, args [][]byte, out reply.Sink) {
	here, ok := fsm.ParseInt(args[1])
	if !ok || here < 0 || here > 1 {
		out.Error(errs.ZeroOrOne)
		return
	}
	there, ok := fsm.ParseInt(args[2])
	if !ok || there < 0 {
		out.Error(errs.NotPositive)
		return
	}
	limit, text := waitLimit(args[3])
	if text != "" {
		out.Error(text)
		return
	}
	enough := func() bool {
		local, replicas := s.leastCopies()
		return local >= here && replicas >= there
	}
	if s.awaitReplicas(limit, enough) == groups.EndError {
		out.Error(errs.Unblocked)
		return
	}
	out.Array(2)
	local, replicas := s.leastCopies()
	out.Int(local)
	out.Int(replicas)
}

// leastCopies returns the least results of LocalCopies and ReplicasWith for the session's last write in each group. For a group of which
// this node has no copy, a member counts in its place.
func (s *session) leastCopies() (local, replicas int64) {
	local, replicas = math.MaxInt64, math.MaxInt64
	for _, w := range s.written {
		if w.index == 0 {
			continue
		}
		if g := s.srv.groups.Serving(w.group); g != nil {
			local, replicas = min(local, g.LocalCopies(w.index)), min(replicas, g.ReplicasWith(w.index))
		} else {
			here, there := s.relayedCopies(w.group, w.index)
			local, replicas = min(local, here), min(replicas, there)
		}
	}
	if local == math.MaxInt64 {
		return s.group.LocalCopies(0), s.group.ReplicasWith(0)
	}
	return local, replicas
}

// waitLimit parses the timeout of WAIT and WAITAOF; 0 means no limit. It returns an error text if the timeout is invalid.
func waitLimit(arg []byte) (time.Duration, string) {
	ms, text := parseTimeout(arg)
	if text == "" && ms == 0 {
		ms = math.MaxInt64
	}
	return duration(ms), text
}

// awaitReplicas waits until enough nodes have the connection's last write.
func (s *session) awaitReplicas(limit time.Duration, enough func() bool) groups.Ending {
	if enough() || s.inMulti {
		return groups.EndDone
	}
	return s.wait(&groups.Blocked{End: make(chan groups.Ending, 1)}, limit, nil, func() bool {
		s.srv.leaders.AskMembers()
		return enough()
	})
}
