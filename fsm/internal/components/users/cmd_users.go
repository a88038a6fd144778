package users

import (
	"bytes"
	"errors"
	"slices"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
)

const (
	nameSetUser    = "redraft-user"
	nameDeleteUser = "redraft-deluser"
	nameUsers      = "redraft-users"
)

// errUnknownRule is the error for a rule about databases below call.LevelRedis8, which introduces such rules.
const errUnknownRule = "ERR Syntax error"

// errUserName is the error for an invalid user name.
var errUserName = errors.New("Usernames can't contain spaces or null characters")

func userCommands() []*command.Spec {
	const flags = command.Write | command.Internal | command.AllGroups
	return []*command.Spec{
		{Name: nameSetUser, Usage: "name words", Group: "server", Summary: "Create or change a user",
			Flags: flags, Check: machine.Checker(checkSetUser), Handler: machine.Handler(setUserCommand)},
		{Name: nameDeleteUser, Usage: "name [name ...]", Group: "server", Summary: "Delete users",
			Flags: flags, Handler: machine.Handler(deleteUserCommand)},
		{Name: nameUsers, Usage: "name words [name words ...]", Group: "server", Summary: "Replace all users",
			Flags: flags, Check: machine.Checker(checkUsers), Handler: machine.Handler(replaceUsersCommand)},
	}
}

// SetUser returns the item of an ACL SETUSER. The item answers OK, or an error if the change cannot be made to the rules that the user has
// when the item is applied.
func SetUser(name string, words []string) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameSetUser), []byte(name), acl.AppendWords(nil, words)})
}

// DeleteUsers returns the item of an ACL DELUSER. It answers with the number of users that it has deleted.
func DeleteUsers(names ...string) []byte {
	return machine.Item(append([]string{nameDeleteUser}, names...)...)
}

// ReplaceUsers returns the item of an ACL LOAD, which replaces all users. All of them except the default user count as new users, even if
// their names existed before. With dialect.ACL.LoadKeepsClients, a user whose name existed keeps its generation instead. The item answers
// OK.
func ReplaceUsers(users *acl.Users) []byte {
	args := [][]byte{[]byte(nameUsers)}
	for _, u := range users.All() {
		args = append(args, []byte(u.Name()), acl.AppendWords(nil, u.Words()))
	}
	return logitem.Append(nil, 0, args)
}

// spendWords counts the work of converting words to rules. It must be called before the conversion.
func spendWords(ctx *machine.Context, b []byte) {
	if ctx.CountsAllWork() {
		ctx.Spend(int64(acl.CountWords(b))*call.WorkStore + int64(len(b)/call.BytesPerUnit))
	}
	if ctx.HasRedis8() { // one word can list many databases
		ctx.Spend(int64(bytes.Count(b, []byte(","))) * call.WorkStore)
	}
}

func checkSetUser(ctx *machine.Context) (problem string) {
	spendWords(ctx, ctx.Args[2])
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

func setUserCommand(ctx *machine.Context) {
	if problem := checkSetUser(ctx); problem != "" {
		ctx.Out.Error(problem)
		return
	}
	name, channels := string(ctx.Args[1]), AllChannels(&ctx.State.Settings)
	u := ctx.State.Users.Named(name)
	spendWords(ctx, ctx.Args[2])
	ctx.SpendUser(u)
	words, _ := acl.ReadWords(ctx.Args[2])
	if !ctx.HasRedis8() && slices.ContainsFunc(words, acl.IsDatabaseRule) {
		ctx.Out.Error(errUnknownRule)
		return
	}
	if u == nil {
		u = identified(ctx.State, acl.NewUser(name, ctx.Random.Uint64(), channels))
	}
	u, err := u.Change(words, channels)
	if err != nil {
		ctx.Out.Error("ERR " + err.Error())
		return
	}
	ctx.Machine.SetUsers(ctx.State.Users.With(u))
	ctx.Out.Status("OK")
}

// identified returns u with its identity set (acl.User.Identity). u inherits the identity of the user that it replaces. If it replaces no
// user, its generation becomes its identity.
//
// Users that were created below call.LevelProduction keep the identity 0. So a retry of RAFT ONCE has the same token as its first attempt,
// even if the level has risen in between.
func identified(st *state.State, u *acl.User) *acl.User {
	if st.Level < call.LevelProduction {
		return u
	}
	if earlier := st.Users.Named(u.Name()); earlier != nil {
		return u.WithIdentity(earlier.Identity())
	}
	return u.WithIdentity(u.Generation())
}

func deleteUserCommand(ctx *machine.Context) {
	if ctx.CountsAllWork() {
		ctx.Spend(int64(len(ctx.State.Users.All())))
	}
	var names []string
	for _, a := range ctx.Args[1:] {
		names = append(names, string(a))
	}
	users, n := ctx.State.Users.Without(names...)
	if n > 0 {
		ctx.Machine.SetUsers(users)
	}
	ctx.Out.Int(int64(n))
}

// readUsers returns the users in the arguments of redraft-users. A user that is also in oldUsers keeps its generation. The
// others get newGeneration.
func readUsers(ctx *machine.Context, oldUsers *acl.Users, newGeneration uint64) (*acl.Users, error) {
	users := acl.New()
	for i := 1; i+1 < len(ctx.Args); i += 2 {
		name := string(ctx.Args[i])
		generation := newGeneration
		if earlier := oldUsers.Named(name); earlier != nil {
			generation = earlier.Generation()
		}
		spendWords(ctx, ctx.Args[i+1])
		u, err := acl.ReadUser(name, generation, ctx.Args[i+1])
		if err != nil {
			return nil, err
		}
		users.Add(u)
	}
	return users, nil
}

func checkUsers(ctx *machine.Context) (problem string) {
	if _, err := readUsers(ctx, acl.New(), 0); err != nil {
		return "ERR " + err.Error()
	}
	return ""
}

func replaceUsersCommand(ctx *machine.Context) {
	oldUsers := acl.New()
	if ctx.Dialect().ACL.LoadKeepsClients {
		oldUsers = ctx.State.Users
	}
	users, err := readUsers(ctx, oldUsers, ctx.Random.Uint64())
	if err != nil {
		ctx.Out.Error("ERR " + err.Error())
		return
	}
	if !ctx.HasRedis8() && slices.ContainsFunc(users.All(), (*acl.User).LimitsDatabases) {
		ctx.Out.Error(errUnknownRule)
		return
	}
	for _, u := range users.All() {
		users.Add(identified(ctx.State, u))
	}
	ctx.Machine.SetUsers(users)
	ctx.Out.Status("OK")
}
