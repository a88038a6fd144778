package router

import (
	"cmp"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// An upload puts an item that is too large for one entry into the log, in parts (fsm.Upload). The parts are replicated state, so the leader
// may change between them. Finally, a last item is proposed in place of the call, like any other item.
//
// An upload belongs to one round. If the call is refused, the next round begins a new upload, because the slot may have moved.
type upload struct {
	client *Client
	copy   *groups.Copy
	call   *Call
	items  *fsm.Upload
	id     string
	shared bool   // the upload is shared with other attempts; see resume.go
	sent   int    // bytes of the parts that are known to be applied
	last   []byte // the last item; nil until all parts are applied
}

// startUpload sends the parts of a call's item, which is passed without its token. If that fails, the call gets its result, or is refused.
func (t *copyTarget) startUpload(call *Call, item logitem.Draft) {
	c := t.client
	if problem := c.node.SizeError(call.Info, call.size); problem != "" {
		call.fail(errs.Failure(problem))
		return
	}
	c.conn.HandOff()
	if !c.node.Memory.Take(int64(call.size)) { // this node holds the request as well as the parts
		call.fail(errs.RequestWithoutMemory)
		return
	}
	u := &upload{client: c, copy: t.copy, call: call, id: fmt.Sprintf("%s-%x-%d-%d", c.node.ID, c.node.Incarnation, c.ID, c.nextSerial())}
	t.upload = u
	// The machine remembers changes to keys only for a short time, and the upload may take longer. So the watched keys go into the last
	// item instead of the parts, unless their list is too large.
	watchesLast := t.turn == nil && call.kind == transactionKind && len(item.Args[1]) <= proposalBytes
	if watchesLast {
		item = fsm.DraftTransaction(item.Header.Author, nil, item.Inner)
	}
	if t.turn == nil { // a transaction's part has the tokens of its calls inside, and differs in each attempt
		item = call.withToken(c, item)
		u.share(item)
	}
	u.items = c.node.Machine.NewUpload(u.id, item)
	if !u.sendParts(rules{in: t.copy, idempotent: true, noRetry: t.batch.request.rules.noRetry}) {
		return
	}
	if !watchesLast {
		u.last = u.items.Last(nil)
	} else if watched, unchanged := t.vouch(call); unchanged {
		u.last = u.items.Last(watched)
	}
}

// sendParts proposes the parts one by one, and reports whether all of them were applied.
func (u *upload) sendParts(how rules) bool {
	c, began := u.client, time.Now()
	if !u.copy.Uploads.Begin() {
		c.Delays.Add(began)
		u.call.refuse(errs.NoLeader)
		return false
	}
	defer u.copy.Uploads.End()
	for part := range u.items.Parts {
		if u.isObsolete() {
			u.call.fail(fsm.UploadIncomplete)
			return false
		}
		if u.shared && u.copy.Machine.HasPart(part) {
			u.count(part)
			continue
		}
		if !c.node.Memory.Take(int64(len(part))) { // other uploads may have grown meanwhile
			u.call.fail(errs.RequestWithoutMemory)
			return false
		}
		result := c.do(how, itemCall(nil, nil, part))
		failure := cmp.Or(result.Failure, errs.Failure(output.ErrorText(result.Reply)))
		switch {
		case failure == "":
			u.count(part)
			continue
		case result.Refused || failure == fsm.UploadsFull:
			u.call.refuse(failure)
		default:
			u.call.fail(failure)
		}
		return false
	}
	return true
}

// count records that a part has been applied.
func (u *upload) count(part []byte) {
	u.sent += len(part)
	u.client.node.Stats.Uploaded.Add(int64(len(part)))
}

// end drops the parts, unless the last item has used them or may still do so. u may be nil.
func (u *upload) end() {
	if u == nil || (u.sent == 0 && u.call.Failure != errs.NoLeader) { // after NoLeader, the first part may be in the log
		return
	}
	defer u.client.node.Stats.Uploaded.Add(-int64(u.sent))
	failure := u.call.Failure
	lastWasProposed := u.last != nil && u.call.state == answered
	switch {
	case lastWasProposed && (failure == "" || failure == errs.Uncertain):
	case u.mayBeResumed():
	case failure == errs.NoLeader || failure == errs.MovingOn: // the client should not have to wait for the drop
		u.client.node.Go(func() { u.copy.Uploads.Drop(u.id) })
	default:
		u.client.conn.HandOff()
		u.copy.Uploads.Drop(u.id)
	}
}
