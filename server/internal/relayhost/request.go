package relayhost

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/resp"
)

// serve runs a request, and reports whether the stream stays open. If serve returns before conn.Begin has succeeded, it has
// declined the request, and no command has run. If it returns false after that, some commands may have run.
func (s *stream) serve(request *relay.Request) bool {
	s.serving.Lock()
	defer s.serving.Unlock()
	c := s.client
	g := s.host.cfg.Groups.Hosted(request.Group).Enter()
	defer g.Exit()
	if g == nil || request.DB >= g.Machine.Databases() || !s.host.takesRequests() {
		return false
	}
	if !s.adoptUser(&request.Header) {
		return false
	}
	if !s.conn.Begin() {
		return false
	}
	c.Outbox.Hold()
	s.adopt(g, &request.Header)
	if !s.addCommands(request) {
		return false
	}
	if request.ChecksReads {
		s.read = new(router.ReadSet)
	}
	s.request.RunIn(g)
	c.AppendPushes()
	if c.Delays.Abandoned() {
		return false
	}
	s.completeResult(&request.Header)
	c.EndPipeline()
	c.Delays.Total = 0
	c.Out.Buf = relay.AppendResult(c.Out.Buf, s.result)
	s.Flush()
	if s.killed.Load() {
		return false
	}
	c.Outbox.Release()
	s.conn.End()
	return true
}

// A transaction holds the commands received since the start of a relayed transaction.
type transaction struct {
	open   bool
	broken bool // a command was rejected, so EXEC fails
	queue  []router.Call
	part   []byte // see router.Preamble.Part

	outer *transaction // the part of a bundle that this transaction is a command of; usually nil
}

// begin begins a transaction, inside t if that is open.
func (t *transaction) begin() {
	if t.open {
		*t = transaction{open: true, outer: new(*t)}
	} else {
		*t = transaction{open: true}
	}
}

// addCommands adds the commands of a relayed request to the router's request. It returns false if they are malformed.
func (s *stream) addCommands(request *relay.Request) bool {
	t := transaction{open: request.Multi}
	var p router.Preamble
	for rest := request.Commands; len(rest) > 0; {
		if after, begins := bytes.CutPrefix(rest, []byte(router.BeginTransaction)); begins {
			rest = after
			if t.outer != nil {
				return false
			}
			t.begin()
			continue
		}
		args, after, ok := resp.ParseCommand(rest, nil)
		if !ok || len(args) == 0 {
			return false
		}
		rest = after
		belongs, valid := p.Read(args)
		if valid && !belongs {
			t.part = p.Part
			valid = s.addCommand(&t, &request.Header, args)
		}
		if valid && !belongs && len(t.queue) > 0 {
			p.CompleteQueued(&t.queue[len(t.queue)-1])
		}
		if valid && !belongs && !t.open {
			valid = p.Complete(s.request.Last())
		}
		if !valid {
			return false
		}
	}
	return true
}

// addCommand returns false if the command is a malformed inquiry, or ends a malformed part.
func (s *stream) addCommand(t *transaction, h *relay.Header, args [][]byte) (ok bool) {
	if string(args[0]) == router.RelayedInquiry {
		inquiry, ok := router.NewInquiry(args[len(args)-1])
		s.request.Add(inquiry)
		return ok
	}
	e, problem := s.check(h.DB, args, t.part != nil)
	endsTransaction := e != nil && e.Spec.Is(command.RunQueue) && t.open
	var call router.Call
	switch {
	case endsTransaction && t.outer == nil:
		return s.addTransaction(t, e, args, problem)
	case endsTransaction:
		call = router.NewTransaction(e, args, t.queue)
		t.outer.broken = t.outer.broken || t.broken
		*t = *t.outer
	case problem == "":
		var ok bool
		call, ok = s.client.NewRelayedCall(e, h.DB, args, h.Remember && h.Tracks, t.open)
		if !ok || (t.open && e.Route == commands.OnSession) {
			problem = commandinfo.UnknownCommand(args)
		}
	}
	switch {
	case problem != "":
		if t.open {
			t.broken = true
		}
		s.request.AddReply(resp.AppendError(nil, problem))
	case t.open:
		t.queue = append(t.queue, call)
		s.addQueued(h)
	default:
		s.request.Add(call)
	}
	return true
}

// addQueued adds the QUEUED reply for a command of a transaction. If the request is still empty, the reply is written directly to the
// output, because a long transaction would otherwise need millions of router.Calls. That shortcut is not taken for a client that tracks
// keys, because the request must decide where invalidations go among the replies.
func (s *stream) addQueued(h *relay.Header) {
	if s.request.Last() != nil || h.Tracks {
		s.request.AddReply(output.Queued())
		return
	}
	s.result.Times = append(s.result.Times, 0) // a placeholder, which Answered fills in
	s.client.Out.WriteRaw(output.Queued())
	if s.client.Out.IsLarge() {
		s.Flush()
	}
}

// addTransaction adds EXEC. problem is the error text from checking EXEC, or "". It returns false for a malformed part.
func (s *stream) addTransaction(t *transaction, e *commands.Info, args [][]byte, problem string) (ok bool) {
	switch {
	case problem != "":
		s.request.AddReply(resp.AppendError(nil, errs.ExecRefused(problem)))
	case t.broken:
		s.request.AddReply(resp.AppendError(nil, errs.ExecAbort))
	default:
		call := router.NewTransaction(e, args, t.queue)
		if t.part != nil && !call.SetPart(t.part) {
			return false
		}
		s.request.Add(call)
	}
	*t = transaction{}
	return true
}

// check looks a command up, and returns an error text if it must not run. The origin has already checked the command, but its ACL users may
// be outdated, and it does not know whether a script is keeping this node busy. endsPart is set for the EXEC of a part, which needs no
// permission: the client may have sent a command such as MSET instead.
func (s *stream) check(db int, args [][]byte, endsPart bool) (*commands.Info, string) {
	spec, found := s.node.Commands.Specs.Lookup(args)
	if found != command.Found || !s.node.Machine.Accepts(spec, len(args)) {
		return nil, commandinfo.UnknownCommand(args)
	}
	e := s.node.Commands.Of(spec)
	if e.Route != commands.OnSession && !s.node.Machine.Introduced(spec) {
		return nil, errs.NotIntroduced(spec, args)
	}
	if u := s.client.Rights.Rules; !u.Unrestricted() && !(endsPart && spec.Is(command.RunQueue)) {
		if v := u.CheckAt(s.node.Place(db), spec, args); v.Reason != acl.Allowed {
			s.Denied(e, args, v)
			return e, s.node.Wording().Refusal(v.Reason, u.Name(), e.Name)
		}
	}
	if script := s.node.Overdue(); script != nil && !spec.Is(command.AllowBusy) {
		return e, errs.BusyText(script)
	}
	return e, ""
}

// Answered implements router.Receiver. It records each call's execution time in s.result, reports refused calls, and unwatches the keys
// after EXEC.
func (s *stream) Answered(calls []router.Call) {
	for i := range calls {
		call := &calls[i]
		// The last times belong to the QUEUED replies of a transaction. Replace them with the times of the queued commands.
		s.result.Times = call.AppendTimes(s.result.Times[:len(s.result.Times)-call.Queued()])
		if s.read != nil {
			s.read.Add(call)
		}
		if call.Refused {
			s.client.Out.RefuseSlot()
		}
		if call.Refused && call.Info != nil && call.Route == commands.AsBlockingRead {
			s.result.RepeatWith = resp.AppendCommand(nil, call.Args)
		}
		if call.UsesWatchedKeys() {
			s.client.Unwatch()
		}
	}
	if s.client.Out.IsLarge() {
		s.Flush()
	}
}

// describeProgress sets the fields of r that say how far the commands have got in the group's log, and in time.
func (s *stream) describeProgress(r *relay.Result) {
	g, set := s.copy, s.host.cfg.Groups
	r.WroteAt = s.client.WroteAt(g.Number)
	r.Applied, _ = g.Machine.Applied()
	set.NoteTime(g.Machine.LastTime())
	r.LastTime = set.Past.Time()
}

func (s *stream) completeResult(h *relay.Header) {
	r, g := &s.result, s.copy
	s.describeProgress(r)
	r.Dropped = g.Ctx.Err() != nil
	r.Delayed = s.client.Delays.Total > 0
	if s.read != nil {
		r.Steady, _ = s.read.Unchanged(g.Machine, h.Noted)
		s.read = nil
	}
	if h.Copies {
		s.host.cfg.Leaders.AskMembers()
		g.AskReplicas(h.WroteAt)
		r.Local = g.LocalCopies(h.WroteAt)
		r.Replicas = g.ReplicasWith(h.WroteAt)
	}
}
