package server

import (
	"context"
	"strconv"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/internal/admin"
	"github.com/redraftdb/redraft/server/internal/changes"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/health"
	"github.com/redraftdb/redraft/server/internal/info"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/remote"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/internal/survey"
)

// peerCluster adapts a core.Cluster to the interface peers.Cluster.
type peerCluster struct {
	cluster core.Cluster
	self    string
}

// Others implements peers.Cluster.
func (o peerCluster) Others() []string {
	var ids []string
	for _, m := range o.cluster.Members(core.RootGroup) {
		if m.ID != o.self {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Ask implements peers.Cluster.
func (o peerCluster) Ask(ctx context.Context, id string, request []byte) ([]byte, error) {
	return o.cluster.Ask(ctx, core.RootGroup, id, request)
}

// HandleAsk answers a request that the server on another node sent with core.Cluster.Ask. The first byte identifies the kind of request.
// Requests of any other kind are about subscriptions.
func (s *Server) HandleAsk(ctx context.Context, from string, request []byte) (answer []byte, err error) {
	err = core.ErrPanicked // the result if Catch recovers from a panic
	defer panics.Catch(s.node.Fatal, nil)
	if len(request) > 0 {
		rest := request[1:]
		switch request[0] {
		case admin.AskRemove:
			return nil, s.families.members.AnswerRemove(ctx, string(rest))
		case admin.AskMembers:
			return s.families.members.Answer(ctx, rest)
		case admin.AskSave:
			return nil, s.families.acl.AnswerSave(ctx, rest)
		case changes.Ask:
			return s.families.changes.Answer(ctx, rest)
		case core.AskCommands:
			return s.node.Monitors.Tap.Answer(ctx, rest)
		case core.AskMisses:
			return s.node.Misses.Answer(ctx, rest)
		case groups.AskUses:
			return s.groups.AnswerUses(ctx, rest)
		case core.AskLogFlush:
			s.node.LogFlush(string(rest))
			return nil, nil
		case groups.AskClientAddr:
			id, err := strconv.ParseUint(string(rest), 10, 64)
			return []byte(s.sessions.ClientAddr(id)), err
		case info.AskKeys:
			return s.families.info.AnswerKeys(ctx, string(rest))
		case info.AskHistory:
			return s.families.info.History.Answer()
		case leaders.AskClusterMode:
			return leaders.YesOrNo(s.node.ClusterMode != nil), nil
		case remote.Ask:
			return s.groups.AnswerMessages(ctx, rest)
		case groups.AskUnready:
			return leaders.YesOrNo(!s.node.ServesClients()), nil
		case groups.AskPresent:
			return s.groups.AnswerPresent(ctx, rest)
		case groups.AskLogEnd:
			return s.groups.AnswerLogEnd(string(rest))
		case groups.AskSaving:
			return s.groups.AnswerSaving(string(rest))
		case health.AskCertificates:
			return []byte(s.health.CertificateProblem()), nil
		case health.AskIntent:
			return s.departure.Answer(), nil
		case session.AskKill:
			return s.sessions.AnswerKill(ctx, rest)
		case survey.AskReport:
			return s.survey.Answer(ctx)
		case survey.AskUndo:
			return s.survey.AnswerUndo()
		case leaders.AskLost:
			return s.leaders.AnswerLost(string(rest)), nil
		case leaders.AskMayPass:
			return s.leaders.AnswerMayPass(string(rest)), nil
		}
	}
	return s.node.Peers.Answer(ctx, from, request)
}
