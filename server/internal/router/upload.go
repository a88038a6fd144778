package router

import (
	"fmt"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// appliedPerSecond is how many bytes of a large write a slow node applies in a second. The resulting time is added to request-timeout.
const appliedPerSecond = 2 << 20

// largeWrite is the Task of a write that is too large for an entry. It uploads the item in parts (fsm.Split). These are replicated state,
// so it does not matter if the leader changes between them. A part does no harm if it is applied twice.
func largeWrite(c *Client, g *groups.Copy, call *Call, out *output.Buffer) {
	id := fmt.Sprintf("%s-%x-%d-%d", c.node.ID, c.node.Incarnation, c.ID, c.nextSerial())
	parts, last := fsm.Split(id, c.itemHeader(call).Append(nil, call.Args), c.node.Settings.MaxItem)
	begun := false
	for part := range parts {
		result := c.do(rules{in: g, idempotent: true}, itemCall(call.Info, call.Args, part))
		if result.Failure != "" || output.ErrorText(result.Reply) != "" {
			result.writeTo(out)
			if begun {
				dropUpload(c, g, id, result.Failure)
			}
			return
		}
		begun = true
	}
	result := c.do(rules{in: g, extraWait: time.Duration(call.size/appliedPerSecond) * time.Second}, itemCall(call.Info, call.Args, last))
	result.writeTo(out)
	if result.Failure != "" && !result.Refused {
		dropUpload(c, g, id, result.Failure)
	}
}

// dropUpload frees the memory of an upload whose write has failed. It does not try if the cluster has just failed to answer in time. In
// that case, and if the attempt fails, the machine drops the upload a minute later.
func dropUpload(c *Client, g *groups.Copy, id, failure string) {
	if failure != errs.NoLeader && failure != errs.MovingOn && failure != errs.Uncertain {
		c.conn.HandOff()
		g.TryItem(fsm.DropParts(id)) // as an item of the node: the client may just have lost its rights
	}
}
