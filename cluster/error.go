package cluster

import "errors"

// restartNeeded is a fatal error that goes away when the node is restarted from the same directory.
type restartNeeded struct {
	cause       error
	immediately bool // the error cannot recur; see AtOnce
}

// Error returns the text of the cause. It does not mention the restart, because only the caller knows whether the node restarts by itself.
func (e *restartNeeded) Error() string { return e.cause.Error() }

// Unwrap returns the cause.
func (e *restartNeeded) Unwrap() error { return e.cause }

// StartAgain returns true. It marks the error as one that a restart fixes; see Options.Fatal.
func (e *restartNeeded) StartAgain() bool { return true }

// AtOnce reports whether the error cannot recur, so that the node may be restarted at once, even if it has only just started.
func (e *restartNeeded) AtOnce() bool { return e.immediately }

var errTransferStuck = errors.New("raft never ends a transfer of the leadership")

// errIdentityMissing completes a message that begins with "directory PATH", like the errors of package datadir.
var errIdentityMissing = errors.New("has a log, but its node.json is missing: put that file back, start with the --node-id that " +
	"the node had and with --join, to fetch the data from the other nodes, or choose another --dir")

// Errors about two processes with one node ID; see package fence.
var (
	errCopy     = errors.New("is a copy of the data directory of a running member") // comes after "directory PATH"
	errReplaced = errors.New("another process has taken this node's place")
)

// errDiverged stops a node whose log has branched off from the leader's; see package branch.
var errDiverged = errors.New("this node's data has diverged from the leader's")
