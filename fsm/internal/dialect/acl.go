package dialect

// ACL lists the differences in the ACL commands.
type ACL struct {
	// RulesAsGiven makes ACL GETUSER, LIST and SAVE show the command rules as they were given, instead of a summary (acl.Notation).
	RulesAsGiven bool

	// DenialsNameUser selects the wording that names the user, for NOPERM, ACL DRYRUN and denials in scripts (acl.Wording).
	DenialsNameUser bool

	// LogHasIDs adds entry-id and two timestamps to the entries of ACL LOG.
	LogHasIDs bool

	// LoadKeepsClients lets the clients of a user stay connected after ACL LOAD, if the file has that user.
	LoadKeepsClients bool

	// HidesUserNames keeps the arguments of ACL GETUSER and DELUSER out of the slow log.
	HidesUserNames bool
}

var acl70 = ACL{}

var acl86 = ACL{RulesAsGiven: true, DenialsNameUser: true, LogHasIDs: true, LoadKeepsClients: true, HidesUserNames: true}
