package server

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

// others is the cluster as package peers sees it.
type others struct {
	cluster Cluster
	self    string
}

// Others implements peers.Cluster.
func (o others) Others() []string {
	var ids []string
	for _, m := range o.cluster.Members(rootGroup) {
		if m.ID != o.self {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Ask implements peers.Cluster.
func (o others) Ask(ctx context.Context, id string, request []byte) ([]byte, error) {
	return o.cluster.Ask(ctx, rootGroup, id, request)
}

// HandleAsk answers a request of the server on another node, which Cluster.Ask has sent. The first byte says what it is about; by
// default, subscriptions.
func (s *Server) HandleAsk(ctx context.Context, from string, request []byte) (answer []byte, err error) {
	err = errPanicked
	defer panics.Catch(s.options.Fatal, nil)
	if len(request) > 0 {
		switch rest := request[1:]; request[0] {
		case askRemove:
			return nil, s.removeDrained(ctx, string(rest))
		case askKeys:
			return s.answerKeys(string(rest))
		case askClusterMode:
			return yesOrNo(s.clusterMode != nil), nil
		case askUnready:
			return yesOrNo(!s.servesClients()), nil
		case askLost:
			return s.answerLost(string(rest)), nil
		case askMayPass:
			return s.answerMayPass(string(rest)), nil
		}
	}
	return s.peers.Answer(ctx, from, request)
}

// yesOrNo encodes an answer of HandleAsk. No is the empty answer.
func yesOrNo(yes bool) []byte {
	if yes {
		return []byte{1}
	}
	return nil
}

// subscriptionsTimeout is how long a client waits at most until the other nodes know of its subscriptions.
const subscriptionsTimeout = time.Second

// awaitSubscriptions waits until the other nodes know which subscriptions of this session have begun and ended. It is called before
// the client learns of that, and before the session executes commands whose replies may depend on it.
func (s *session) awaitSubscriptions() {
	if s.subscriptionsChanged {
		s.subscriptionsChanged = false
		s.srv.peers.AwaitAcknowledged(s.deadline.Begin(subscriptionsTimeout))
		s.deadline.End()
	}
}
