package server

import (
	"context"
	"time"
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

// HandleAsk answers a request of the server on another node, which Cluster.Ask has sent. Requests that do not begin with askRemove,
// askKeys or askClusterMode are about subscriptions.
func (s *Server) HandleAsk(ctx context.Context, from string, request []byte) ([]byte, error) {
	if len(request) > 0 && request[0] == askRemove {
		return nil, s.removeDrained(ctx, string(request[1:]))
	}
	if len(request) > 0 && request[0] == askKeys {
		return s.answerKeys(string(request[1:]))
	}
	if len(request) > 0 && request[0] == askClusterMode {
		return s.answerClusterMode(), nil
	}
	return s.peers.Answer(ctx, from, request)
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
