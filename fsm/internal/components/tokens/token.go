package tokens

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/lettercase"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
)

// A Token identifies a write of RAFT ONCE by the client's token, the user and the commands.
type Token once.Token

// NewToken returns the Token for a client's token name. user and identity are the user's name and acl.User.Identity. The caller must
// then call Add for each command.
func NewToken(name []byte, user string, identity uint64) Token {
	return Token(once.NewToken(name, user, identity))
}

// ParseToken returns the Token that b encodes. ok is false if b is invalid.
func ParseToken(b []byte) (_ Token, ok bool) {
	if t, ok := once.ParseToken(b); ok {
		return Token(*t), true
	}
	return Token{}, false
}

// Add adds a command that runs in database db to the token. EVAL counts as EVALSHA of the same script, because client libraries switch
// between the two.
func (t *Token) Add(spec *command.Spec, db int, args [][]byte) {
	token := (*once.Token)(t)
	name := spec.FullName()
	rest := args[1:]
	switch {
	case spec.Script == command.BySource:
		name = "script " + lua.Digest(args[1])
		rest = args[2:]
	case spec.Script == command.ByDigest:
		name = "script " + string(bytes.Map(lettercase.Lower, args[1]))
		rest = args[2:]
	case spec.Parent() != nil:
		rest = args[2:]
	}
	token.AddCommand(db, name, rest)
	spec.EachKey(args, func(key []byte, channel bool) {
		if db == 0 || channel {
			token.AddKey(key)
		}
	})
}

// Slot returns the slot of the first key in database 0, or of the first shard channel. If there is neither, it returns command.Slots, and
// the token belongs to group 0.
func (t *Token) Slot() int { return (*once.Token)(t).Slot() }

// Draft returns the item that applies inner at most once, and answers every retry with the first reply. resp3 says which protocol the
// client uses.
func (t *Token) Draft(resp3 bool, inner logitem.Draft) logitem.Draft {
	return logitem.Draft{Args: [][]byte{[]byte(nameOnce), t[:], {protocolByte(resp3)}}, Inner: []logitem.Draft{inner}}
}

// AppendItem is like Draft, but appends the encoded item to dst. The parameter following sets logitem.Header.Following.
func (t *Token) AppendItem(dst []byte, following int, resp3 bool, inner []byte) []byte {
	return logitem.Header{Following: following}.Append(dst, [][]byte{[]byte(nameOnce), t[:], {protocolByte(resp3)}, inner})
}

func protocolByte(resp3 bool) byte {
	if resp3 {
		return '3'
	}
	return '2'
}
