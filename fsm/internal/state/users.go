package state

import (
	"encoding/binary"
	"fmt"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/wire"
)

// identityMark precedes the identity of a stored user. It cannot be mistaken for the length of the user's first rule, because no rule is
// empty.
const identityMark = 0

// AppendUser appends a user in the format of a snapshot: its generation, which distinguishes it from earlier users with the same
// name, its identity unless that is 0, and its rules (acl.User.Words).
func AppendUser(dst []byte, u *acl.User) []byte {
	dst = binary.AppendUvarint(dst, u.Generation())
	if u.Identity() != 0 {
		dst = binary.AppendUvarint(append(dst, identityMark), u.Identity())
	}
	return acl.AppendWords(dst, u.Words())
}

// ReadUser decodes a user that AppendUser has written, and adds it to users. It modifies users, which therefore must not be shared yet.
func ReadUser(users *acl.Users, name string, b []byte) error {
	r := wire.NewReader(b)
	generation, identity := r.Uvarint(), uint64(0)
	if r.Len() > 0 && b[len(b)-r.Len()] == identityMark { // peek at the next byte
		r.Byte()
		identity = r.Uvarint()
	}
	if r.Failed() {
		return fmt.Errorf("user %.64q: its number is missing", name)
	}
	u, err := acl.ReadUser(name, generation, r.Rest())
	if err != nil {
		return fmt.Errorf("user %.64q: %w", name, err)
	}
	users.Add(u.WithIdentity(identity))
	return nil
}
