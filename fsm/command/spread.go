package command

// Spread says how a command on data runs when database 0 is divided among several groups. The zero value suits most commands with keys.
// A command without keys must declare a Scope.
type Spread struct {
	Scope Scope
	// Join says how the replies of several groups become one. ScopeEachSlot, ScopeAllKeys and ScopeAllDatabases need it.
	Join Join
	// CrossesDatabase0 reports whether the command, in the database db, brings keys into database 0 or out of it. A spread cluster
	// refuses that. It is nil for most commands.
	CrossesDatabase0 func(db int, args [][]byte) bool
	// Divide is for a command with ScopeEachSlot that has other arguments than keys and their values. It is nil for most commands.
	Divide func(args [][]byte) Division

	// NamesDatabases says that the numbers among the arguments after the last key are those of databases. ACL rules check them.
	NamesDatabases bool

	// Wraps, if not 0, is the index of the argument at which another command begins. Clients get the keys of that one from COMMAND GETKEYS.
	// So the command has movable keys, and so has its container, because some clients look no further.
	Wraps int
}

// A Division says how to split an invocation into one for each slot.
type Division struct {
	// Keys are the keys, each with its values behind it. They are nil if the invocation cannot be split.
	Keys [][]byte
	// Part returns the invocation for one slot. It gets the name of the command, followed by some of Keys.
	Part func(nameAndKeys [][]byte) [][]byte
	// Problem is the error for an invalid invocation, or empty.
	Problem string
}

// A Scope says which groups run a command.
type Scope uint8

const (
	// ScopeOneSlot is the group of the command's keys, which must all be in one slot.
	ScopeOneSlot Scope = iota
	// ScopeEachSlot splits the command into one for each slot. Its arguments must be keys, each with the same number of values behind it,
	// unless it has Spread.Divide.
	ScopeEachSlot
	// ScopeAllKeys is all groups that have keys of the selected database.
	ScopeAllKeys
	// ScopeAllDatabases is all groups, whichever database is selected.
	ScopeAllDatabases
	// ScopeShared is group 0, which has everything but the keys of database 0. See also the flag AllGroups.
	ScopeShared
)

// A Join makes the reply to a command from the replies to its parts.
type Join uint8

const (
	// JoinSum adds integers.
	JoinSum Join = iota + 1
	// JoinOK answers OK.
	JoinOK
	// JoinInKeyOrder merges arrays that have an element for each key, in the order of the arguments.
	JoinInKeyOrder
	// JoinKeys concatenates arrays of keys.
	JoinKeys
	// JoinRandomKey chooses one of the keys that the groups have drawn.
	JoinRandomKey
	// JoinByCursor asks one group at a time. The first argument is a cursor that names a slot, and the reply has the next one.
	JoinByCursor
	// JoinSame answers with the reply of one part, because all parts that succeed have the same.
	JoinSame
	// JoinByCommand lets the command merge what the groups have found; see fsm.Machine.Merge.
	JoinByCommand
)
