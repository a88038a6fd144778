package session

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// The commands on data of a transaction run together, and its other commands run after them. Most of those make no difference to the data
// commands. For the ones that do, EXEC looks through the queue before it runs anything. It either produces the result of the queue's order, or
// refuses the whole transaction:
//
//   - A change of the client's rights decides whether the later commands are allowed (multi_rights.go).
//   - A subscription is reserved in advance, for all of the commands on data or for none of them (multi_messages.go).
//   - A new value of a parameter cannot reach the later commands, so none of them may depend on it.
//   - The commands on data reply in one version of RESP, so HELLO may change it before or after them, but not in between.
//   - A command that describes the keys looks at them before all writes, or after all of them.

// onData reports whether a queued command is one of the commands on data that will run.
func (q *queued) onData() bool { return q.Route != commands.OnSession && q.refused == "" }

// hooksOf returns the hooks of a queued command.
func (s *session) hooksOf(q *queued) *Hooks { return &s.host.rules[q.Index].hooks }

// keepOrder prepares an authorized transaction so that each command has the effect that it would have at its place in the queue. It returns
// an error text if that is impossible.
func (s *session) keepOrder(t *transaction) (problem string) {
	t.protocol = s.out.Protocol()
	last := len(t.queue) - 1
	for last >= 0 && t.queue[last].Route == commands.OnSession {
		last--
	}
	if last < 0 && !s.client.Watches() {
		return ""
	}
	foreseen := len(t.queue) // up to the last command that takes effect in advance
	for foreseen > last+1 && s.hooksOf(&t.queue[foreseen-1]).subscribes == nil {
		foreseen--
	}
	if problem := s.foreseeRights(t.queue[:foreseen]); problem != "" {
		return problem
	}
	if problem := s.checkParameters(t.queue[:last+1]); problem != "" {
		return problem
	}
	if problem := s.planProtocol(t); problem != "" {
		return problem
	}
	if problem := s.planSubscriptions(t); problem != "" {
		return problem
	}
	return s.observeKeys(t.queue)
}

// planProtocol sets t.protocol. It returns an error text if the commands on data would need both versions of RESP, or if they may cause
// messages for the client, which would follow the reply to EXEC in the wrong version.
func (s *session) planProtocol(t *transaction) (problem string) {
	current := t.protocol
	var change, lastData *queued // the last change of the version, and the last command on data
	subscribes := false
	for i := range t.queue {
		q := &t.queue[i]
		hooks := s.hooksOf(q)
		switch {
		case q.onData() && lastData != nil && current != t.protocol:
			return errs.OutOfOrder(change.Name, q.Name)
		case q.onData():
			t.protocol = current
			lastData = q
		case q.refused != "" || q.willFail:
		case hooks.protocol != nil && hooks.protocol(q.args, current) != current:
			current = hooks.protocol(q.args, current)
			change = q
		case hooks.subscribes != nil:
			subscribes = true
		}
	}
	if change != nil && lastData != nil && (subscribes || s.hasStream()) {
		return errs.ProtocolWithMessages
	}
	return ""
}

// writesKeys reports whether a queued command will run, and may change a key.
func (q *queued) writesKeys() bool { return q.onData() && q.Writes() && !q.Spec.Is(command.PubSub) }

// observeKeys lets the commands that describe the keys look at them now, if a write follows. It returns an error text if such a command also
// follows a write.
func (s *session) observeKeys(queue []queued) (problem string) {
	last := len(queue) - 1
	for last >= 0 && !queue[last].writesKeys() {
		last--
	}
	followsWrite := false
	for i := range last {
		q := &queue[i]
		followsWrite = followsWrite || q.writesKeys()
		if observes := s.hooksOf(q).Observes; observes != nil && q.refused == "" {
			q.observed = observes(Caller{s}, q.args)
		}
		if q.observed != nil && followsWrite {
			return errs.OutOfOrder(q.Name, queue[last].Name)
		}
	}
	return ""
}

// LaterWrites is the Hooks.Affects of a command that reads keys on the session, and so would see the writes that follow it.
func LaterWrites(Caller, [][]byte) func(later *command.Spec) bool {
	return func(later *command.Spec) bool { return later.IsLogged() && !later.Is(command.PubSub) }
}

// checkParameters returns an error text if a command on data depends on a parameter that an earlier command changes; see Hooks.Affects.
func (s *session) checkParameters(queue []queued) (problem string) {
	for i := range queue {
		q := &queue[i]
		if s.hooksOf(q).Affects == nil || q.refused != "" {
			continue
		}
		affects := s.hooksOf(q).Affects(Caller{s}, q.args)
		if affects == nil {
			continue
		}
		later := queue[i+1:]
		if j := slices.IndexFunc(later, func(l queued) bool { return l.onData() && affects(l.Spec) }); j >= 0 {
			return errs.OutOfOrder(q.Name, later[j].Name)
		}
	}
	return ""
}
