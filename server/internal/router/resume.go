package router

import (
	"fmt"
	"hash/crc32"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// All attempts of a large write with a RAFT ONCE token share one upload (upload.go), even if they arrive at different nodes. If each
// attempt started over, the client would never get a reply when an upload takes longer than the client's timeout, or longer than the time
// between two outages.
//
//  1. The ID of the upload is derived from the token and the bytes of the item.
//  2. An attempt skips the parts that its node has already applied.
//  3. An attempt that is interrupted leaves the upload for the next attempt. If no attempt follows, the machine drops the upload after a
//     minute.
//  4. Once one attempt has used the token, the others end with fsm.UploadIncomplete, and a recall replaces that error with the first reply.
//
// This needs fsm.LevelProduction, because earlier versions do not perform that recall for a write that they relayed.

// share makes all attempts of the call use upload u, if the call has a token.
func (u *upload) share(item logitem.Draft) {
	if u.call.token == nil || !u.client.node.Machine.HasLevel(fsm.LevelProduction) {
		return
	}
	var sum uint32 // attempts may differ, for example in their protocol
	for piece := range item.Parts(proposalBytes) {
		sum = crc32.Update(sum, crc32.IEEETable, piece)
	}
	u.shared = true
	u.id = fmt.Sprintf("once-%x-%d-%x", u.call.token.Token[:], item.Len(), sum)
}

// isObsolete reports whether another attempt has used the token.
func (u *upload) isObsolete() bool {
	return u.shared && u.copy.Machine.Recall(&u.call.token.Token, reply.Discard)
}

// mayBeResumed reports whether the attempt ended in a way that lets another attempt continue the upload.
func (u *upload) mayBeResumed() bool {
	failure := u.call.Failure
	interrupted := failure == errs.NoLeader || failure == errs.MovingOn || failure == fsm.UploadIncomplete
	return u.shared && interrupted && !u.isObsolete()
}
