package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/health"
)

// Members changes the members and the leader of group 0, from any node. Only the leader can make a change, so other nodes forward it:
//
//  1. The request names the term of the leader. In any other term it is refused, so a late request cannot depose the next leader.
//  2. A request that was certainly not executed is retried until there is a leader or request-timeout has passed.
//  3. A request without an answer is never retried: it may have been executed. The client gets UNCERTAIN.
//  4. After a success, the node waits until it sees the change itself.
type Members struct {
	Node   *core.Node
	Health *health.Checker
}

// change asks the leader to make a change, and returns an error text if that fails. The node must have joined its cluster.
func (ms *Members) change(ctx context.Context, request memberRequest) string {
	if len(request.node)+len(request.addr) > maxMemberNames {
		return errs.MemberName
	}
	c := ms.Node.Cluster()
	searchCtx, cancel := context.WithTimeout(ctx, ms.Node.Settings.RequestTimeout())
	defer cancel()
	for attempts := 0; !c.Removed(core.RootGroup); attempts++ {
		status := c.Status(core.RootGroup)
		request.term = status.Term
		answer := memberAnswer{repeat: true}
		if c.Leads(core.RootGroup) {
			answer = ms.execute(ctx, request)
		} else if status.LeaderID != "" && status.State != "leader" {
			answer = ms.forward(ctx, status.LeaderID, request)
		}
		if !answer.repeat {
			return answer.refusal
		}
		if c.AwaitRetry(searchCtx, core.RootGroup, attempts) != nil {
			return cmp.Or(answer.refusal, notLeaderError(ms.Node))
		}
	}
	return errs.Removed
}

// forward makes one attempt to send a request to the leader.
func (ms *Members) forward(ctx context.Context, leader string, request memberRequest) memberAnswer {
	c := ms.Node.Cluster()
	body, err := c.Ask(ctx, core.RootGroup, leader, request.encode())
	var outcome interface{ Unknown() bool }
	switch {
	case errors.As(err, &outcome) && outcome.Unknown():
		return memberAnswer{refusal: errs.Uncertain}
	case isUnknownAsk(err) && request.verb == forgetMember:
		_, err = c.Ask(ctx, core.RootGroup, leader, append([]byte{AskRemove}, request.node...))
		return memberAnswer{refusal: changeError(ms.Node, err)}
	case isUnknownAsk(err):
		return memberAnswer{refusal: notLeaderError(ms.Node)}
	case err != nil:
		return memberAnswer{repeat: true}
	}
	answer, ok := decodeMemberAnswer(body)
	if !ok {
		return memberAnswer{refusal: errs.Uncertain}
	}
	if !answer.repeat && answer.refusal == "" {
		ms.awaitChange(ctx, request, answer)
	}
	return answer
}

// awaitChange waits until this node sees a change that the leader has made. It gives up after request-timeout; the change stands anyway.
func (ms *Members) awaitChange(ctx context.Context, request memberRequest, answer memberAnswer) {
	c := ms.Node.Cluster()
	ctx, cancel := context.WithTimeout(ctx, ms.Node.Settings.RequestTimeout())
	defer cancel()
	removesSelf := answer.id == ms.Node.ID && (request.verb == removeMember || request.verb == forgetMember)
	isSeen := func() bool {
		status := c.Status(core.RootGroup)
		switch {
		case removesSelf: // this node may never get the entry; it then learns of its removal from the leader's status
			return c.Removed(core.RootGroup)
		case request.verb == transferLeadership:
			hasNewLeader := status.Term > request.term && status.LeaderID != ""
			return hasNewLeader && (status.State != "leader" || c.Leads(core.RootGroup))
		default:
			return status.Applied >= answer.index
		}
	}
	for attempts := 0; !isSeen(); attempts++ {
		if c.AwaitRetry(ctx, core.RootGroup, attempts) != nil {
			return
		}
	}
}

// Answer serves an AskMembers request. body is the request without its first byte.
func (ms *Members) Answer(ctx context.Context, body []byte) ([]byte, error) {
	request, ok := decodeMemberRequest(body)
	if !ok {
		return nil, errors.New("a request about members that cannot be read")
	}
	answer := ms.execute(ctx, request)
	if request.verb == transferLeadership && answer.id == ms.Node.ID { // "this node" would mislead the client of another node
		answer.refusal = "ERR " + ms.Node.NodeName(answer.id) + " is the leader already"
	}
	return answer.encode(), nil
}

// AnswerRemove serves an AskRemove request.
func (ms *Members) AnswerRemove(ctx context.Context, id string) error {
	if ms.Node.Cluster() == nil {
		return core.ErrNotReady
	}
	return ms.apply(ctx, forgetMember, id, "")
}

// execute makes a change if this node is the leader in the request's term.
func (ms *Members) execute(ctx context.Context, request memberRequest) (answer memberAnswer) {
	c := ms.Node.Cluster()
	if c == nil || !c.Leads(core.RootGroup) || c.Status(core.RootGroup).Term != request.term {
		return memberAnswer{repeat: true}
	}
	answer.id = request.node
	if request.verb != addMember {
		answer.id, answer.refusal = findMember(ms.Node, request.node)
		if answer.refusal != "" {
			return answer
		}
	}
	ctx, cancel := context.WithTimeout(ctx, ms.Node.Settings.RequestTimeout())
	defer cancel()
	err := ms.apply(ctx, request.verb, answer.id, request.addr)
	outcome := errs.OutcomeOf(err)
	if outcome == forward.NotApplied {
		return memberAnswer{repeat: true}
	}
	answer.repeat = outcome == forward.RefusedFull && request.verb != transferLeadership // a transfer does not queue behind another one
	answer.refusal = changeError(ms.Node, err)
	answer.index = c.Status(core.RootGroup).Applied
	return answer
}

// apply calls the cluster's method for a verb.
func (ms *Members) apply(ctx context.Context, verb memberVerb, id, addr string) error {
	c := ms.Node.Cluster()
	switch verb {
	case addMember:
		return c.AddMember(ctx, core.RootGroup, id, addr)
	case removeMember:
		if err := ms.Health.CheckRemove(id); err != nil {
			return err
		}
		return c.RemoveMember(ctx, core.RootGroup, id)
	case forgetMember:
		if !isDrained(ms.Node.ClusterMap(), id) {
			return errors.New("the node has not left its groups")
		}
		return c.RemoveMember(ctx, core.RootGroup, id)
	case promoteMember:
		return c.Promote(ctx, core.RootGroup, id)
	case demoteMember:
		return c.Demote(ctx, core.RootGroup, id)
	case transferLeadership:
		return c.TransferLeadership(ctx, core.RootGroup, id)
	}
	return errors.New("the leader does not know this change: upgrade it first")
}

// findMember returns the ID of a member, or an error text. name is the member's client address, its cluster address, or its ID. A word
// without a colon counts as an ID, and is not checked.
func findMember(node *core.Node, name string) (id, problem string) {
	members := node.Cluster().Members(core.RootGroup)
	if !strings.Contains(name, ":") || slices.ContainsFunc(members, func(m core.Member) bool { return m.ID == name }) {
		return name, ""
	}
	var ids, names []string
	for _, m := range members {
		client := node.ClientAddr(m.ID)
		if name == m.Addr || name == client {
			ids = append(ids, m.ID)
		}
		names = append(names, cmp.Or(client, m.Addr))
	}
	switch len(ids) {
	case 0:
		return "", errs.NoSuchMember + strings.Join(names, ", ")
	case 1:
		return ids[0], ""
	}
	return "", errs.SeveralMembers + strings.Join(ids, ", ")
}

// changeError returns the error text for a change that ended with err, or an empty string if err is nil.
func changeError(node *core.Node, err error) string {
	switch errs.OutcomeOf(err) {
	case forward.Applied:
		return ""
	case forward.NotApplied:
		return notLeaderError(node)
	case forward.RefusedFull:
		return errs.MovingOn
	}
	return "ERR " + errs.OneLine(err.Error())
}

// notLeaderError returns the error for a change that this node can neither make nor forward.
func notLeaderError(node *core.Node) string {
	if addr := node.LeaderAddr(); addr != "" {
		return "ERR this node does not lead the group; ask the leader at " + addr
	}
	return errs.NotLead
}
