package acl

// A Wording chooses the messages that say why a command was denied.
type Wording struct {
	NamesUser bool // use the messages of Redis 8.6 instead of those of Redis 7.0
}

// Refusal returns the error for a client. name is the full name of the command.
func (w Wording) Refusal(r Reason, user, name string) string {
	switch {
	case w.NamesUser || r == DeniedDatabase:
		return "NOPERM " + briefDenial(r, user, name)
	case r == DeniedCommand:
		return "NOPERM this user has no permissions to run the '" + name + "' command"
	}
	return "NOPERM this user has no permissions to access one of the " + r.Noun() + "s used as arguments"
}

// inScript returns the error for a script.
func (w Wording) inScript(r Reason, user, name string) string {
	const prefix = "ERR The user executing the script "
	switch {
	case w.NamesUser || r == DeniedDatabase:
		return "ERR ACL failure in script: " + briefDenial(r, user, name)
	case r == DeniedKey:
		return prefix + "can't access at least one of the keys mentioned in the command arguments"
	case r == DeniedChannel:
		return prefix + "can't publish to the channel mentioned in the command"
	}
	return prefix + "can't run this command or subcommand"
}

// DryRun returns the reply of ACL DRYRUN for a command that is denied. Unlike an error, it names the key or the channel.
func (w Wording) DryRun(v Decision, user, name string, args [][]byte) string {
	who, object := "User "+user, args[v.Index]
	if !w.NamesUser && v.Reason != DeniedDatabase {
		who = "This user"
	}
	switch v.Reason {
	case DeniedCommand:
		return who + " has no permissions to run the '" + name + "' command"
	case DeniedDatabase:
		return who + " has no permissions to access database " + string(object)
	}
	return who + " has no permissions to access the '" + string(object) + "' " + v.Reason.Noun()
}

func briefDenial(r Reason, user, name string) string {
	switch r {
	case DeniedCommand:
		return "User " + user + " has no permissions to run the '" + name + "' command"
	case DeniedDatabase:
		return "No permissions to access database"
	}
	return "No permissions to access a " + r.Noun()
}

// Noun returns what was denied, as ACL LOG calls it. It is empty for Allowed.
func (r Reason) Noun() string { return [...]string{"", "command", "key", "channel", "database"}[r] }
