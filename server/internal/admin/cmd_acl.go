package admin

import (
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/session"
)

// ACL implements the ACL command. Users are replicated, so each change is an entry in the log of group 0.
type ACL struct {
	Node   *core.Node
	Groups *groups.Set

	saving waitlock.Mutex // held while the ACL file is written, so that older users cannot replace newer ones
}

// Commands declares ACL.
func (ac *ACL) Commands() []*command.Spec {
	const (
		anyUser      = command.NoScript | command.Loading | command.Stale
		admin        = anyUser | command.Admin
		perUser      = "O(N). Where N is the number of configured users."
		appliesToAll = "The change applies to all nodes."
		listPerNode  = "Each node has its own list."
		fromFile     = "Each node has its own file. " + appliesToAll
		summarized   = "With `redis-version 7.0`, rules are shown in summarized form, and the summary also depends on commands that Redis " +
			"7.0 does not have."
		perRule = "O(N). Where N is the number of password, command and pattern rules that the user has."
	)
	return []*command.Spec{{Name: "acl", Summary: "A container for users and their permissions", Since: "6.0.0",
		Group: "server", Complexity: "Depends on subcommand.", Sub: []*command.Spec{
			{Name: "cat", Usage: "[categoryname]", Summary: "List the categories of commands, or the commands of a category",
				Since:      "6.0.0",
				Complexity: "O(1) since the categories and commands are a fixed set.", Flags: anyUser, Handler: session.Handler(ac.aclCat)},
			{Name: "deluser", Usage: "username [username ...]", Summary: "Delete users and end their connections", Since: "6.0.0",
				Complexity: "O(1) amortized time considering the typical user.", Flags: admin, Handler: session.Handler(aclDeluser),
				Differs: appliesToAll, Hooks: session.Hooks{Secrets: ac.userNames, ChangesUsers: usersAfterDeluser}},
			{Name: "dryrun", Usage: "username command [arg [arg ...]]",
				Summary: "Check whether a user may run a command, without running it",
				Since:   "7.0.0", Complexity: "O(1).", Flags: admin, Handler: session.Handler(ac.aclDryrun)},
			{Name: "getuser", Usage: "username", Summary: "Return the flags, passwords and rules of a user", Since: "6.0.0",
				Complexity: perRule,
				Flags:      admin, Handler: session.Handler(ac.aclGetuser), Hooks: session.Hooks{Secrets: ac.userNames},
				Differs: summarized + " Valkey's `databases` field appears only for a user that has database rules."},
			{Name: "genpass", Usage: "[bits]", Summary: "Generate a random password", Since: "6.0.0", Complexity: "O(1)",
				Flags: anyUser, Handler: session.Handler(aclGenpass)},
			{Name: "list", Summary: "List the users in the format of ACL files", Since: "6.0.0", Complexity: perUser, Flags: admin,
				Handler: session.Handler(ac.aclList), Differs: summarized},
			{Name: "load", Summary: "Replace all users with those in the ACL file", Since: "6.0.0", Complexity: perUser, Flags: admin,
				Handler: session.Handler(ac.aclLoad), Differs: fromFile, Hooks: session.Hooks{ChangesUsers: ac.usersAfterLoad}},
			{Name: "log", Usage: "operation=[count | RESET]", Summary: "List recent denials, or clear the list", Since: "6.0.0",
				Complexity: "O(N) with N being the number of entries shown.", Flags: admin, Handler: session.Handler(ac.aclLogCommand),
				Differs: listPerNode},
			{Name: "save", Summary: "Write the users to the ACL file", Since: "6.0.0", Complexity: perUser, Flags: admin,
				Handler: session.Handler(ac.aclSave), Differs: "Every node writes its own file. It returns an error if a node does not confirm that."},
			{Name: "setuser", Usage: "username [rule [rule ...]]", Summary: "Create a user, or change its rules", Since: "6.0.0",
				Complexity: "O(N). Where N is the number of rules provided.", Flags: admin, Handler: session.Handler(ac.aclSetuser),
				Differs: appliesToAll,
				Hooks:   session.Hooks{Secrets: session.SecretsFrom(2), ChangesUsers: ac.usersAfterSetuser}},
			{Name: "users", Summary: "List the names of the users", Since: "6.0.0", Complexity: perUser, Flags: admin,
				Handler: session.Handler(ac.aclUsers)},
			{Name: "whoami", Summary: "Return the name of the connection's user", Since: "6.0.0", Complexity: "O(1)", Flags: anyUser,
				Handler: session.Handler(aclWhoami)},
			command.HelpSub("6.0.0", session.Handler(session.Help)),
		}}}
}

// notation returns how rules are written with the current redis-version and feature level.
func (ac *ACL) notation() acl.Notation {
	level, _ := ac.Node.Machine.FeatureLevels()
	return acl.Notation{Table: ac.Node.Commands.Specs, Level: level, AsGiven: ac.Node.Machine.Dialect().ACL.RulesAsGiven}
}

// userNames returns the indexes of the arguments that are user names, if the dialect hides them. It is used as session.Hooks.Secrets.
func (ac *ACL) userNames(args [][]byte) []int {
	if !ac.Node.Machine.Dialect().ACL.HidesUserNames {
		return nil
	}
	return session.SecretsFrom(2)(args)
}

func aclWhoami(caller session.Caller, _ [][]byte, out reply.Sink) {
	out.Text(caller.Client().Rights.User)
}

// currentUsers returns the ACL users, or an error text. It first waits until they are as up to date as the session's reads require.
func (ac *ACL) currentUsers(caller session.Caller) (*acl.Users, string) {
	if c := ac.Node.Cluster(); c != nil && caller.Client().ReadLevel(c.Leads(core.RootGroup)).Kind != consistency.Stale {
		if problem := caller.AwaitCluster(); problem != "" {
			return nil, problem
		}
	}
	if problem := caller.Client().AwaitWatch(ac.Groups.Root); problem != "" {
		return nil, problem
	}
	return ac.Node.Machine.Access().Users, ""
}

func (ac *ACL) aclUsers(caller session.Caller, _ [][]byte, out reply.Sink) {
	ac.listUsers(caller, out, func(u *acl.User) string { return u.Name() })
}

func (ac *ACL) aclList(caller session.Caller, _ [][]byte, out reply.Sink) {
	ac.listUsers(caller, out, ac.Line)
}

// Line returns the line of a user in ACL LIST.
func (ac *ACL) Line(u *acl.User) string {
	return "user " + u.Name() + " " + ac.notation().Describe(u)
}

func (ac *ACL) listUsers(caller session.Caller, out reply.Sink, line func(*acl.User) string) {
	users, problem := ac.currentUsers(caller)
	if problem != "" {
		out.Error(problem)
		return
	}
	out.Array(len(users.All()))
	for _, u := range users.All() {
		out.Text(line(u))
	}
}

func (ac *ACL) aclGetuser(caller session.Caller, args [][]byte, out reply.Sink) {
	users, problem := ac.currentUsers(caller)
	if problem != "" {
		out.Error(problem)
		return
	}
	u := users.Named(string(args[2]))
	if u == nil {
		out.Null()
		return
	}
	writeUser(out, ac.notation(), u)
}

func (ac *ACL) aclCat(_ session.Caller, args [][]byte, out reply.Sink) {
	if len(args) > 3 {
		out.Error(errs.SubcommandArgs("ACL", args[1]))
		return
	}
	n := ac.notation()
	all := n.Table.CategoryWords(n.Level)
	if len(args) == 2 {
		writeTexts(out, all)
		return
	}
	category := strings.ToLower(string(args[2]))
	if !slices.Contains(all, category) {
		out.Error("ERR Unknown category '" + commandinfo.CText(args[2], commandinfo.QuotedBytes) + "'")
		return
	}
	var names []string
	for _, e := range ac.Node.Commands.All {
		if e.Spec.InCategory(category) && ac.Node.Machine.Introduced(e.Spec) {
			names = append(names, e.Name)
		}
	}
	writeTexts(out, names)
}

const maxGenpassBits = 4096

func aclGenpass(_ session.Caller, args [][]byte, out reply.Sink) {
	bits := int64(256)
	if len(args) > 3 {
		out.Error(errs.SubcommandArgs("ACL", args[1]))
		return
	}
	if len(args) == 3 {
		var err error
		bits, err = strconv.ParseInt(string(args[2]), 10, 64)
		if err != nil {
			out.Error(errs.NotInteger)
			return
		}
	}
	if bits <= 0 || bits > maxGenpassBits {
		out.Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to " +
			strconv.Itoa(maxGenpassBits))
		return
	}
	digits := (bits + 3) / 4
	password := make([]byte, (digits+1)/2)
	_, _ = rand.Read(password) // rand.Read never fails
	out.Text(hex.EncodeToString(password)[:digits])
}

func (ac *ACL) aclDryrun(caller session.Caller, args [][]byte, out reply.Sink) {
	users, problem := ac.currentUsers(caller)
	if problem != "" {
		out.Error(problem)
		return
	}
	u := users.Named(string(args[2]))
	if u == nil {
		out.Error("ERR User '" + string(args[2]) + "' not found")
		return
	}
	for args = args[3:]; len(args) > 0; { // check the command, and then any command that it wraps
		spec, found := ac.Node.Commands.Specs.Lookup(ac.Node.Renames().Translate(args))
		switch {
		case found != command.Found && found != command.MissingSub:
			out.Error("ERR Command '" + string(args[0]) + "' not found")
			return
		case !ac.Node.Machine.Accepts(spec, len(args)):
			out.Error(errs.Arity(spec.FullName()))
			return
		}
		if v := u.CheckAt(ac.Node.Place(caller.DB()), spec, args); v.Reason != acl.Allowed {
			out.Text(ac.Node.Wording().DryRun(v, u.Name(), spec.FullName(), args))
			return
		}
		args = wrapped(spec, args)
	}
	out.Status("OK")
}

func (ac *ACL) aclLogCommand(_ session.Caller, args [][]byte, out reply.Sink) {
	count := int64(10)
	switch {
	case len(args) > 3:
		out.Error(errs.SubcommandArgs("ACL", args[1]))
		return
	case len(args) == 3 && command.IsWord(args[2], "RESET"):
		ac.Node.Stats.ACLLog.Reset()
		out.Status("OK")
		return
	case len(args) == 3:
		var err error
		count, err = strconv.ParseInt(string(args[2]), 10, 64)
		if err != nil {
			out.Error(errs.NotInteger)
			return
		}
	}
	entries := ac.Node.Stats.ACLLog.Newest(int(max(0, min(count, 1<<30))))
	out.Array(len(entries))
	for _, e := range entries {
		writeLogEntry(out, &e, ac.Node.Machine.Dialect().ACL.LogHasIDs)
	}
}

// aclSetuser first tries the rules on the user's current state, so that most errors quote the rules as the client wrote them. Then it
// proposes the resulting rules.
func (ac *ACL) aclSetuser(caller session.Caller, args [][]byte, out reply.Sink) {
	name := string(args[2])
	if !acl.ValidName(name) {
		out.Error("ERR Usernames can't contain spaces or null characters")
		return
	}
	if problem := caller.AwaitReadIndex(); problem != "" {
		out.Error(problem)
		return
	}
	allChannels := ac.Node.Machine.AllChannels()
	u := ac.Node.Machine.Access().Users.Named(name)
	if u == nil {
		u = acl.NewUser(name, 0, allChannels)
	}
	words, err := ac.notation().Words(u, stringsOf(args[3:]), allChannels)
	if err != nil {
		out.Error("ERR " + err.Error())
		return
	}
	if slices.ContainsFunc(words, acl.IsDatabaseRule) && ac.refusesDatabaseRules(caller, out) {
		return
	}
	caller.ChangeUsers(fsm.SetUser(name, words), out)
}

// refusesDatabaseRules writes an error and returns true if the cluster lacks the feature level for database rules.
func (ac *ACL) refusesDatabaseRules(caller session.Caller, out reply.Sink) bool {
	problem := caller.AwaitReadIndex()
	if problem == "" && !ac.Node.Machine.HasLevel(fsm.LevelRedis8) {
		problem = errs.DatabaseRules
	}
	if problem != "" {
		out.Error(problem)
	}
	return problem != ""
}

func aclDeluser(caller session.Caller, args [][]byte, out reply.Sink) {
	names := stringsOf(args[2:])
	if slices.Contains(names, acl.Default) {
		out.Error("ERR The 'default' user cannot be removed")
		return
	}
	caller.ChangeUsers(fsm.DeleteUsers(names...), out)
}

func stringsOf(args [][]byte) []string {
	texts := make([]string, len(args))
	for i, a := range args {
		texts[i] = string(a)
	}
	return texts
}
