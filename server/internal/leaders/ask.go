package leaders

import (
	"context"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/server/internal/core"
)

// AskClusterMode is a request for server.Server.HandleAsk. The answer is not empty if the node has cluster-enabled.
const AskClusterMode = 'C'

// AnyClusterMode reports whether any node has cluster-enabled set. It is used as controller.Config.ClusterMode. A node that does not answer
// in time, or does not understand the request, is assumed not to have it set.
func (v *View) AnyClusterMode(ctx context.Context) bool {
	if v.node.ClusterMode != nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, core.StateTimeout)
	defer cancel()
	return v.anyConfirms(ctx, []byte{AskClusterMode})
}

// anyConfirms sends a request to all other nodes, and reports whether any of them gives a non-empty answer. The caller must cancel ctx
// afterwards, which ends the remaining requests.
func (v *View) anyConfirms(ctx context.Context, request []byte) bool {
	c := v.node.Cluster()
	others := slices.DeleteFunc(c.Members(core.RootGroup), func(m core.Member) bool { return m.ID == v.node.ID })
	answers := make(chan bool, len(others))
	for _, m := range others {
		v.node.Go(func() {
			confirms := false
			defer func() { answers <- confirms }()
			answer, err := c.Ask(ctx, core.RootGroup, m.ID, request)
			confirms = err == nil && len(answer) > 0
		})
	}
	for range others {
		if <-answers {
			return true
		}
	}
	return false
}

// AskMayPass is the first byte of a request for HandleAsk. The number of a group follows, in decimal. The answer is not empty if
// View.MayPass returns true for that group.
const AskMayPass = 'P'

// AnswerMayPass answers the request AskMayPass.
func (v *View) AnswerMayPass(group string) []byte {
	number, err := strconv.Atoi(group)
	return YesOrNo(err == nil && v.MayPass(number))
}

// MayPass reports whether this node may still pass the leadership of a group on to a master, that is, to a node that already leads a group
// with slots. See controller.Controller.MayPass.
func (v *View) MayPass(group int) bool {
	ctl := v.groups.Controller.Load()
	return ctl != nil && ctl.MayPass(group)
}

// YesOrNo encodes an answer of HandleAsk. An empty answer means no.
func YesOrNo(yes bool) []byte {
	if yes {
		return []byte{1}
	}
	return nil
}
