package router

import "github.com/redraftdb/redraft/fsm/command"

// maxInvalidatedBytes limits the total size of the keys that a scriptTracker invalidates one by one.
const maxInvalidatedBytes = 16 << 10

// A scriptTracker tracks the keys that a script reads outside the log, for a client that caches its reply.
//
// While the script holds the machine's lock, each key is remembered as it is read. A long script moves to a view, a frozen state that it
// reads without the lock. At that point Client.afterRead remembers the script's declared keys. Any other key that the script reads on the
// view may have changed already, so that key is invalidated right after the reply.
type scriptTracker struct {
	client *Client
	spec   *command.Spec // the command that runs the script
	args   [][]byte

	covered     map[string]bool // the keys that are declared or invalidated; nil before the first read on a view
	invalidated int             // bytes of invalidated keys. Above maxInvalidatedBytes, the client has been told that any key may have changed
}

// read tracks the keys of a command that the script has called. It is used as fsm.Call.ScriptRead.
func (t *scriptTracker) read(spec *command.Spec, args [][]byte, onView bool) {
	c := t.client
	c.pushes.insert(c.Out, c.Outbox)
	if !onView {
		c.node.Tracking.Remember(c.Tracks, spec, args)
		return
	}
	if t.covered == nil {
		t.covered = map[string]bool{}
		declared, _ := t.spec.AppendKeys(nil, t.args) // the script is running, so its arguments are valid
		for _, key := range declared {
			t.covered[string(key)] = true
		}
	}
	keys, _ := spec.AppendKeys(nil, args) // a command with invalid arguments has read nothing
	for _, key := range keys {
		t.invalidate(key)
	}
}

// invalidate tells the client to discard anything that depends on key, unless the key is already covered.
func (t *scriptTracker) invalidate(key []byte) {
	if t.invalidated > maxInvalidatedBytes || t.covered[string(key)] {
		return
	}
	var keys [][]byte // nil stands for all keys
	t.invalidated += len(key)
	if t.invalidated <= maxInvalidatedBytes {
		t.covered[string(key)] = true
		keys = [][]byte{key}
	}
	t.client.node.Tracking.InvalidateKeys(t.client.Tracks, keys)
}
