package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// Users are replicated state. ACL SETUSER, DELUSER and LOAD are proposed as the items below, so that all nodes have the same
// users. Items and snapshots contain a user's rules as words (package acl), with hashes instead of passwords.
const (
	nameSetUser    = "redraft-user"
	nameDeleteUser = "redraft-deluser"
	nameUsers      = "redraft-users"
)

// errUnknownRule is what versions below call.LevelRedis8 answer to a rule about databases.
const errUnknownRule = "ERR Syntax error"

func userCommands() []*command.Spec {
	const flags = command.Write | command.Internal | command.AllGroups
	return []*command.Spec{
		{Name: nameSetUser, Usage: "name words", Group: "server", Summary: "Create or change a user",
			Flags: flags, Check: checker(checkSetUser), Handler: handler(setUserCommand)},
		{Name: nameDeleteUser, Usage: "name [name ...]", Group: "server", Summary: "Delete users",
			Flags: flags, Handler: handler(deleteUserCommand)},
		{Name: nameUsers, Usage: "name words [name words ...]", Group: "server", Summary: "Replace all users",
			Flags: flags, Check: checker(checkUsers), Handler: handler(usersCommand)},
	}
}

// SetUser returns the item of an ACL SETUSER. It answers OK, or an error if the rules that the user has at that time do not allow
// the change.
func SetUser(name string, words []string) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameSetUser), []byte(name), acl.AppendWords(nil, words)})
}

// DeleteUsers returns the item of an ACL DELUSER. It answers with the number of users that it has deleted.
func DeleteUsers(names ...string) []byte { return item(append([]string{nameDeleteUser}, names...)...) }

// ReplaceUsers returns the item of an ACL LOAD, which replaces all users. Except for the default user they count as new, even if
// there were users with the same names, unless the dialect says otherwise. The item answers OK.
func ReplaceUsers(users *acl.Users) []byte {
	args := [][]byte{[]byte(nameUsers)}
	for _, u := range users.All() {
		args = append(args, []byte(u.Name()), acl.AppendWords(nil, u.Words()))
	}
	return logitem.Append(nil, 0, args)
}

// spendWords counts the work of converting words to rules. It must be called before that.
func (ctx *commandContext) spendWords(b []byte) {
	if ctx.CountsAll() {
		ctx.Spend(int64(acl.CountWords(b))*call.WorkStore + int64(len(b)/call.BytesPerUnit))
	}
	if ctx.HasRedis8() { // one word can list many databases
		ctx.Spend(int64(bytes.Count(b, []byte(","))) * call.WorkStore)
	}
}

// spendUser counts the work of copying the list of all users, and the user that is about to be changed. u is nil for a new user.
func (ctx *commandContext) spendUser(u *acl.User) {
	if !ctx.CountsAll() {
		return
	}
	const usersPerUnit = 8
	ctx.Spend(int64(len(ctx.state.users.All()) / usersPerUnit))
	if u != nil {
		rules, bytes := u.Size()
		ctx.Spend(int64(rules)*call.WorkCopy + int64(bytes/call.BytesPerUnit))
	}
}

func checkSetUser(ctx *commandContext) (problem string) {
	ctx.spendWords(ctx.Args[2])
	words, err := acl.ReadWords(ctx.Args[2])
	if err == nil {
		err = acl.Validate(words)
	}
	if err == nil && !acl.ValidName(string(ctx.Args[1])) {
		err = errUserName
	}
	if err != nil {
		return "ERR " + err.Error()
	}
	return ""
}

func setUserCommand(ctx *commandContext) {
	if problem := checkSetUser(ctx); problem != "" {
		ctx.Out.Error(problem)
		return
	}
	name, channels := string(ctx.Args[1]), ctx.state.parameters.allChannels
	u := ctx.state.users.Named(name)
	ctx.spendWords(ctx.Args[2])
	ctx.spendUser(u)
	words, _ := acl.ReadWords(ctx.Args[2])
	if !ctx.HasRedis8() && slices.ContainsFunc(words, acl.IsDatabaseRule) {
		ctx.Out.Error(errUnknownRule)
		return
	}
	if u == nil {
		u = identified(ctx.state, acl.NewUser(name, ctx.Random.Uint64(), channels))
	}
	u, err := u.Change(words, channels)
	if err != nil {
		ctx.Out.Error("ERR " + err.Error())
		return
	}
	ctx.setUsers(ctx.state.users.With(u))
	ctx.Out.Status("OK")
}

// identified returns u with its identity: that of the user whom it replaces, or else its first generation.
//
// Users that were created below call.LevelProduction keep the identity 0. So a retry has the same token as its first attempt, even if the
// level has risen in between.
func identified(st *state, u *acl.User) *acl.User {
	if st.Level < call.LevelProduction {
		return u
	}
	if earlier := st.users.Named(u.Name()); earlier != nil {
		return u.WithIdentity(earlier.Identity())
	}
	return u.WithIdentity(u.Generation())
}

func deleteUserCommand(ctx *commandContext) {
	if ctx.CountsAll() {
		ctx.Spend(int64(len(ctx.state.users.All())))
	}
	var names []string
	for _, a := range ctx.Args[1:] {
		names = append(names, string(a))
	}
	users, n := ctx.state.users.Without(names...)
	if n > 0 {
		ctx.setUsers(users)
	}
	ctx.Out.Int(int64(n))
}

// readUsers returns the users in the arguments of redraft-users. Those that are in kept keep their generations, and the
// others get the given one.
func (ctx *commandContext) readUsers(kept *acl.Users, generation uint64) (*acl.Users, error) {
	users := acl.New()
	for i := 1; i+1 < len(ctx.Args); i += 2 {
		name, its := string(ctx.Args[i]), generation
		if earlier := kept.Named(name); earlier != nil {
			its = earlier.Generation()
		}
		ctx.spendWords(ctx.Args[i+1])
		u, err := acl.ReadUser(name, its, ctx.Args[i+1])
		if err != nil {
			return nil, err
		}
		users.Add(u)
	}
	return users, nil
}

func checkUsers(ctx *commandContext) (problem string) {
	if _, err := ctx.readUsers(acl.New(), 0); err != nil {
		return "ERR " + err.Error()
	}
	return ""
}

func usersCommand(ctx *commandContext) {
	kept := acl.New()
	if ctx.Dialect().ACL.LoadKeepsClients {
		kept = ctx.state.users
	}
	users, err := ctx.readUsers(kept, ctx.Random.Uint64())
	if err != nil {
		ctx.Out.Error("ERR " + err.Error())
		return
	}
	if !ctx.HasRedis8() && slices.ContainsFunc(users.All(), (*acl.User).LimitsDatabases) {
		ctx.Out.Error(errUnknownRule)
		return
	}
	for _, u := range users.All() {
		users.Add(identified(ctx.state, u))
	}
	ctx.setUsers(users)
	ctx.Out.Status("OK")
}

// identityMark precedes the identity of a stored user. It cannot be the length of the first word, because no word is empty.
const identityMark = 0

// appendUser appends a user in the format of a snapshot: its generation, which distinguishes it from earlier users with the same
// name, its identity unless that is 0, and its words.
func appendUser(dst []byte, u *acl.User) []byte {
	dst = binary.AppendUvarint(dst, u.Generation())
	if u.Identity() != 0 {
		dst = binary.AppendUvarint(append(dst, identityMark), u.Identity())
	}
	return acl.AppendWords(dst, u.Words())
}

// readUser adds a user that appendUser has written, to a list that nobody else has yet.
func readUser(users *acl.Users, name string, b []byte) error {
	r := wire.NewReader(b)
	generation, identity := r.Uvarint(), uint64(0)
	if r.Len() > 0 && b[len(b)-r.Len()] == identityMark {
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

// Access contains the users at an index of the log. It is immutable.
type Access struct {
	Users *acl.Users
	// Index is that of the entry that has changed the users, or of the snapshot that contained them. It is always an index of group 0.
	Index uint64
}

// Access returns the users after the last entry. It takes no lock.
func (m *Machine) Access() *Access { return m.users.Load() }

// ObserveAccess sets the function that is called, under the machine's lock, when users have changed; nil for none.
func (m *Machine) ObserveAccess(tell func(earlier, now *Access)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.access = tell
}

// setUsers replaces the users of group 0. The next item of the entry sees the new ones.
func (ctx *commandContext) setUsers(users *acl.Users) {
	ctx.state.users = users
	ctx.state.sharedChanged()
	ctx.state.shared.usersAt = ctx.state.shared.version
	ctx.machine.giveAccess(users)
}

func (m *Machine) giveAccess(users *acl.Users) {
	earlier, now := m.users.Load(), &Access{Users: users, Index: m.state.index}
	if m.group != 0 {
		now.Index = m.state.shared.usersAt
	}
	m.users.Store(now)
	if m.access != nil {
		m.access(earlier, now)
	}
}
