package command

// Spread says how a data command runs when database 0 is divided among several groups. The zero value suits most commands with
// keys. A command without keys must declare a Scope.
type Spread struct {
	Scope Scope
	// Join says how the replies of several groups are combined. ScopeEachSlot, ScopeAllKeys and ScopeAllDatabases need it.
	Join Join
	// CrossesDatabase0 reports whether the command, run in database db, moves or copies keys into or out of database 0. A
	// sharded cluster rejects that. It is nil for most commands.
	CrossesDatabase0 func(db int, args [][]byte) bool
	// Divide is for a command with ScopeEachSlot that has arguments other than keys and their values. It is nil for most commands.
	Divide func(args [][]byte) Division

	// NamesDatabases says that the numbers among the arguments after the last key are database numbers. ACL rules check them.
	NamesDatabases bool

	// FollowsLinks says that the command may also change or create keys that it does not name, such as the destinations of the rules of a
	// time series. In a sharded cluster, each such key is in the slot of a key that the command names.
	FollowsLinks bool

	// Wraps, if not 0, is the index of the argument at which another command begins. Clients get the keys of the inner command from
	// COMMAND GETKEYS. So the command has movable keys, and so does its container, because some clients look no further.
	Wraps int
}

// A Division says how to split an invocation into one invocation per group.
type Division struct {
	// Keys are the keys, each followed by its values. They are nil if the invocation cannot be split.
	Keys [][]byte
	// Part returns the invocation for one group. It receives the name of the command, followed by some of Keys.
	Part func(nameAndKeys [][]byte) [][]byte
	// Problem is the error for an invalid invocation, or empty. If Keys is set too, the groups would find that error themselves, or an
	// earlier one. It then matters only where they cannot tell each other.
	Problem string
	// Step is how many elements of Keys belong to each key. If it is 0, the command's key specification says that.
	Step int
	// Conditional is set if the keys of one group may decide the reply, and keep the other groups from running their invocations. Examples are
	// MSETNX and BLPOP.
	Conditional bool
}

// A Scope says which groups run a command.
type Scope uint8

const (
	// ScopeOneSlot runs the command in the group of the command's keys. If they are in several groups, it runs on copies of them.
	ScopeOneSlot Scope = iota
	// ScopeEachSlot splits the command into one command per group. Its arguments must be keys, each followed by the same number of
	// values, unless it has Spread.Divide.
	ScopeEachSlot
	// ScopeAllKeys runs the command in all groups that have keys of the selected database.
	ScopeAllKeys
	// ScopeAllDatabases runs the command in all groups, whichever database is selected.
	ScopeAllDatabases
	// ScopeShared runs the command in group 0, which holds everything but the keys of database 0. See also the flag AllGroups.
	ScopeShared
)

// A Join builds the reply to a command from the replies of the groups.
type Join uint8

const (
	// JoinSum adds integers.
	JoinSum Join = iota + 1
	// JoinOK replies OK.
	JoinOK
	// JoinInKeyOrder merges arrays that have an element for each key, in the order of the arguments.
	JoinInKeyOrder
	// JoinKeys concatenates arrays of keys.
	JoinKeys
	// JoinRandomKey chooses one of the keys that the groups have drawn.
	JoinRandomKey
	// JoinByCursor asks one group at a time. The first argument is a cursor that names a slot, and the reply contains the next cursor.
	JoinByCursor
	// JoinSame replies with the reply of one group, because all groups that succeed give the same reply.
	JoinSame
	// JoinByCommand lets the command merge what the groups have found; see fsm.Machine.Merge.
	JoinByCommand
	// JoinStreams merges replies in the form of XREAD, in the order of the keys.
	JoinStreams
)
