package session

import (
	"math"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// WaitCommands declares WAIT and WAITAOF.
func WaitCommands() []*command.Spec {
	const categories = command.CatOnly | command.CatConnection
	tips := []string{"request_policy:all_shards", "response_policy:agg_min"}
	return []*command.Spec{
		{Name: "wait", Usage: "numreplicas timeout:integer", Summary: "Wait until a number of replicas have the writes of the connection",
			Since: "3.0.0", Group: "generic", Complexity: "O(1)", Flags: command.NoScript,
			Categories: categories, Tips: tips, Handler: handler(waitCommand), InScript: fsm.WaitInScript},
		{Name: "waitaof", Usage: "numlocal numreplicas timeout:integer",
			Summary: "Wait until a number of nodes have the writes of the connection in their logs on disk",
			Since:   "7.2.0", Group: "generic", Complexity: "O(1)", Flags: command.NoScript, Categories: categories, Tips: tips,
			Handler: handler(waitaofCommand), InScript: fsm.WaitAOFInScript,
			Differs: "The log corresponds to Redis' AOF. A write is on disk before its reply is sent. Followers accept the command too."},
	}
}

// waitCommand replies with the number of replicas that have the connection's last write on disk. An acknowledged write is already on a
// majority. For any further replicas, the node relies on the progress that they report.
func waitCommand(s *session, args [][]byte, out reply.Sink) {
	want, ok := fsm.ParseInt(args[1])
	if !ok {
		out.Error(errs.NotInteger)
		return
	}
	limit, problem := waitLimit(args[2])
	if problem != "" {
		out.Error(problem)
		return
	}
	enough := func() bool {
		_, replicas := s.client.Copies()
		return replicas >= want
	}
	if s.awaitReplicas(limit, enough) == groups.EndError {
		out.Error(errs.Unblocked)
		return
	}
	_, replicas := s.client.Copies()
	out.Int(replicas)
}

// waitaofCommand replies with two numbers: 1 or 0 for whether this node has the connection's last write in its log on disk, and the number
// of replicas that have that write.
func waitaofCommand(s *session, args [][]byte, out reply.Sink) {
	wantLocal, ok := fsm.ParseInt(args[1])
	if !ok || wantLocal < 0 || wantLocal > 1 {
		out.Error(errs.ZeroOrOne)
		return
	}
	wantReplicas, ok := fsm.ParseInt(args[2])
	if !ok || wantReplicas < 0 {
		out.Error(errs.NotPositive)
		return
	}
	limit, problem := waitLimit(args[3])
	if problem != "" {
		out.Error(problem)
		return
	}
	enough := func() bool {
		local, replicas := s.client.Copies()
		return local >= wantLocal && replicas >= wantReplicas
	}
	if s.awaitReplicas(limit, enough) == groups.EndError {
		out.Error(errs.Unblocked)
		return
	}
	out.Array(2)
	local, replicas := s.client.Copies()
	out.Int(local)
	out.Int(replicas)
}

// waitLimit parses the timeout of WAIT and WAITAOF; 0 means no limit. It returns an error text if the timeout is invalid.
func waitLimit(arg []byte) (time.Duration, string) {
	ms, problem := parseTimeout(arg)
	if problem == "" && ms == 0 {
		ms = math.MaxInt64
	}
	return core.Milliseconds(ms), problem
}

// awaitReplicas waits until hasEnough reports that enough nodes have the connection's last write, or until limit has passed. Within EXEC it
// does not wait.
func (s *session) awaitReplicas(limit time.Duration, hasEnough func() bool) groups.Ending {
	if hasEnough() || s.batch.inExec {
		return groups.EndDone
	}
	s.client.AskForCopies()
	return s.client.Wait(&groups.Blocked{End: make(chan groups.Ending, 1)}, limit, nil, func() bool {
		s.client.AskForCopies()
		return hasEnough()
	})
}
