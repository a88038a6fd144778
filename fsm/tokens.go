package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components/tokens"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A Token identifies a write of RAFT ONCE by the client's token, the user and the commands.
type Token = tokens.Token

// NewTokenFor returns the Token for a client's token name. user and identity are the user's name and acl.User.Identity. The
// caller must then call Token.Add for each command.
func NewTokenFor(name []byte, user string, identity uint64) Token {
	return tokens.NewToken(name, user, identity)
}

// NewToken is like NewTokenFor, but for a user with the identity 0, such as the default user.
func NewToken(name []byte, user string) Token { return tokens.NewToken(name, user, 0) }

// ParseToken returns the Token whose bytes are b. ok is false if they are invalid.
func ParseToken(b []byte) (_ Token, ok bool) { return tokens.ParseToken(b) }

// RepliesDiffer reports whether the reply to a command, such as OBJECT FREQ, differs between nodes. A transaction with a token must not
// contain such a command.
func RepliesDiffer(spec *command.Spec) bool { return tokens.RepliesDiffer(spec) }

// Recall writes the reply for a token that was already used: the original reply, or an error if the commands or the user differ. For an
// unused token it writes nothing, and returns false.
func (m *Machine) Recall(t *Token, out reply.Sink) (answered bool) {
	return tokens.Recall(m.core(), t, out)
}

// TokenBytes returns how many bytes of Machine.Used are tokens and their replies.
func TokenBytes(m *Machine) int64 { return tokens.Of(m.core()).Bytes() }
