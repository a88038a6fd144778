package server

// This file lets a member of a group run the commands of a session, if this node has no copy of that group.

// relayed is commands that were sent to a member.
type relayed struct{}

// relay sends reads or writes to a member of a group. It does not wait for the replies. The caller must close the result.
func (s *session) relay(number int, commands []*routedCommand) *relayed { return &relayed{} }

// next returns the reply to the next command. It is slotRefusal if the command was certainly not executed, and may be repeated.
func (r *relayed) next() []byte { return []byte(slotRefusal) }

// close discards the replies that next has not returned.
func (r *relayed) close() {}

// relayOne lets a member run a script or a blocking command, and writes the reply or slotRefusal at s.mark.
func (s *session) relayOne(number int, e *commandInfo, args [][]byte) { s.out.RefuseSlot() }

// relayWatch is watchIn at a member. refused may be set only for the first WATCH of a transaction.
func (s *session) relayWatch(number int, args [][]byte) (text string, refused bool) { return "", true }

// relayUnwatch ends what relayWatch has begun.
func (s *session) relayUnwatch() {}

// relayMulti is dataReplies at a member.
func (s *session) relayMulti(number int, t *transaction) (replies []byte, text string) {
	return []byte(slotRefusal), ""
}
