package session

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
)

// clientPause suspends the writes of the whole cluster, and in the mode ALL also the other commands of this node's clients. Below
// fsm.LevelDefaults, it suspends only this node's writes.
func clientPause(s *session, args [][]byte, out reply.Sink) {
	kind := pauseAll
	switch {
	case len(args) > 4:
		out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[1]) + "'. Try CLIENT HELP.")
		return
	case len(args) == 4 && strings.EqualFold(string(args[3]), "write"):
		kind = pauseWrites
	case len(args) == 4 && !strings.EqualFold(string(args[3]), "all"):
		out.Error("ERR CLIENT PAUSE mode must be WRITE or ALL")
		return
	}
	ms, problem := parseTimeout(args[2])
	if problem == "" && ms > 0 {
		problem = s.beginPause(kind, ms)
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	out.Status("OK")
}

// beginPause returns an error text, or "".
func (s *session) beginPause(kind pauseKind, ms int64) string {
	if problem := s.client.Untimed(s.auth.awaitCluster); problem != "" { // until then, the level is not known
		return problem
	}
	isReplicated := s.node.Machine.HasLevel(fsm.LevelDefaults)
	if isReplicated {
		// A leader accepts writes until it has applied the first entry. The second entry follows those writes, so they precede the reply.
		for range 2 {
			if problem := s.extendPause(ms); problem != "" {
				return problem
			}
		}
	}
	if kind == pauseAll || !isReplicated {
		s.host.paused.begin(kind, time.Now().Add(core.Milliseconds(ms)))
	}
	return ""
}

// extendPause pauses the writes of the cluster for at least ms from now.
func (s *session) extendPause(ms int64) string {
	s.waiter.awaitState()
	now, _ := s.host.groups.PauseClock()
	end := now + min(ms, math.MaxInt64-now)
	return s.setPauseEnd(max(end, s.node.Machine.WritesPausedUntil()))
}

func (s *session) setPauseEnd(end int64) string {
	return Caller{s}.SetReplicated(fsm.Setting{Name: fsm.ParamWritesPausedUntil, Value: strconv.FormatInt(end, 10)})
}

func clientUnpause(s *session, _ [][]byte, out reply.Sink) {
	s.host.paused.end()
	problem := s.client.Untimed(s.auth.awaitCluster)
	if problem == "" && s.node.Machine.HasLevel(fsm.LevelDefaults) {
		problem = s.setPauseEnd(0)
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	out.Status("OK")
}
