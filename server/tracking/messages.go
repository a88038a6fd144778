package tracking

import (
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/resp"
)

// channel is the channel on which RESP2 clients get invalidations.
const channel = "__redis__:invalidate"

// invalidation returns the message that says that keys have changed. Without keys, it says that any key may have changed. The keys are not
// copied, so they must not be modified until the message has been sent to the last client.
func invalidation(keys ...[]byte) *push.Message {
	return push.NewMessage(func(w *resp.Writer) {
		if w.RESP3() {
			w.Push(2)
			w.Text("invalidate")
		} else {
			w.Push(3)
			w.Text("message")
			w.Text(channel)
		}
		if len(keys) == 0 {
			w.Null()
			return
		}
		w.Array(len(keys))
		for _, key := range keys {
			w.Bulk(key)
		}
	})
}

// brokenRedirect returns the message that tells a client that its redirection target, the client with the given ID, is gone.
func brokenRedirect(id uint64) *push.Message {
	return push.NewMessage(func(w *resp.Writer) {
		w.Push(2)
		w.Text("tracking-redir-broken")
		w.Int(int64(id))
	})
}
