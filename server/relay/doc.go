// Package relay lets a node that has no copy of a group run its clients' commands on a member of that group. The client's node is called
// the origin. The package moves commands and replies, and does not know what they mean. docs/internals/formats/relay.md describes the
// bytes, and docs/internals/decisions/relays.md says what happens when a member fails.
//
// The origin has a Pool of Streams, and a Client for each session that relays. The member has a Host, which starts a session for each
// stream. A stream carries one request at a time: a Header that describes the client, and some commands. The member answers with a reply
// for each command, and a Result. Any client may use the stream next, unless the member keeps state on it for the current client: watched
// keys or tracked keys.
//
// Besides the streams, an origin has one heartbeat connection to each member that it uses. If either end hears nothing on it for a second
// or so (see Host.Patience), it closes all streams between the two. The streams have no heartbeats of their own: there may be thousands,
// and one whose client reads slowly would delay them.
//
// A request is sent at most once. If it fails, the error is ErrNotRun if the member has certainly run none of its commands, and ErrLost
// otherwise.
package relay

import "errors"

// The outcomes of a request that has failed.
var (
	// ErrNotRun means that the member has not run any command of the request, and never will.
	ErrNotRun = errors.New("the member has not run the commands")
	// ErrLost means that the member may have run commands whose replies have not arrived.
	ErrLost = errors.New("the stream to the member has broken")
	// ErrOverflow is like ErrLost, but for replies that exceed the member's client output limit. Retrying the request is pointless.
	ErrOverflow = errors.New("the replies exceed the output limit of the member")
)

var errMalformed = errors.New("a message that cannot be read")
