package acl

import (
	"errors"
	"slices"

	"github.com/redraftdb/redraft/fsm/wire"
)

// Words returns the user's rules. Applied to the result of NewUser, they give the same user.
func (u *User) Words() []string {
	words := u.Flags()
	for _, p := range u.passwords {
		words = append(words, "#"+p)
	}
	return append(words, u.rightsWords()...)
}

// SameRights reports whether two users have the same rules about commands, keys, channels and databases. Passwords and flags may differ.
func (u *User) SameRights(other *User) bool {
	return slices.Equal(u.rightsWords(), other.rightsWords())
}

// rightsWords returns the user's rules about commands, keys, channels and databases.
func (u *User) rightsWords() []string {
	words := u.selectors[0].words()
	for i := range u.selectors[1:] {
		words = append(words, "(")
		words = append(words, u.selectors[i+1].words()...)
		words = append(words, ")")
	}
	return words
}

func (s *selector) words() []string {
	var words []string
	if s.allKeys {
		words = append(words, "allkeys")
	}
	words = append(words, s.keyWords(pattern.word)...)
	if s.allChannels {
		words = append(words, "allchannels")
	} else {
		words = append(append(words, "resetchannels"), s.channelWords()...)
	}
	words = append(words, s.databases.words()...)
	for _, r := range s.commands {
		words = append(words, sign(r.allow)+r.name)
	}
	return words
}

var errEncoding = errors.New("invalid encoding of a user")

// AppendWords appends words to dst in the encoding of the log and of snapshots: each is preceded by its length as a varint.
func AppendWords(dst []byte, words []string) []byte {
	for _, w := range words {
		dst = wire.AppendBytes(dst, w)
	}
	return dst
}

// CountWords returns the number of words encoded in b. If b is malformed, it counts the words before the error.
func CountWords(b []byte) (n int) {
	r := wire.NewReader(b)
	for ; r.Len() > 0; n++ {
		r.Bytes()
		if r.Failed() {
			break
		}
	}
	return n
}

// ReadWords decodes the words that AppendWords has encoded.
func ReadWords(b []byte) (words []string, err error) {
	r := wire.NewReader(b)
	for r.Len() > 0 {
		words = append(words, string(r.Bytes()))
	}
	if r.Failed() {
		return nil, errEncoding
	}
	return words, nil
}

// ReadUser returns a user with the given name, whose rules are the encoded words in b.
func ReadUser(name string, generation uint64, b []byte) (*User, error) {
	words, err := ReadWords(b)
	if err != nil {
		return nil, err
	}
	if !ValidName(name) {
		return nil, errEncoding
	}
	return NewUser(name, generation, false).Change(words, false)
}
