package dialect

// Scripts lists the differences in scripts, functions, transactions and subscriptions.
type Scripts struct {
	// ShortNumbers formats the numbers of arguments and replies with Dialect.AppendDouble, instead of C's "%.17g".
	ShortNumbers bool
	// CallsBlocking lets scripts call all commands that can wait, such as BLPOP, XREAD BLOCK and WAIT. They reply immediately.
	CallsBlocking bool
	// TracksCalls makes client-side caching track the keys that the commands of a script read, rather than those that the script declares.
	TracksCalls bool
	// KeepsUsed evicts the least recently used EVAL script, rather than the oldest.
	KeepsUsed bool
	// ValkeyConstants adds SERVER_NAME, VALKEY_VERSION and VALKEY_VERSION_NUM to the Lua table "redis".
	ValkeyConstants bool
	// NamesServer says "server.log" in place of "redis.log" in errors, as Valkey does, once a script has used the name "server".
	NamesServer bool
	// SelectInMulti puts the first SELECT of a transaction after MULTI in the replication stream, rather than before it.
	SelectInMulti bool
	// FollowersAsMasters lets a follower that forwards writes act more like a Redis master. The follower first tries to run a script as a
	// read, which SCRIPT KILL can stop, and it refuses to queue commands while memory is full.
	FollowersAsMasters bool
	// SubscribeNeedsMemory rejects SUBSCRIBE and its variants when maxmemory is exceeded.
	SubscribeNeedsMemory bool

	ErrLogLevel     string // redis.log was given an unknown level
	ErrSetReplArity string // redis.set_repl was not given exactly one argument
	ErrCheckArity   string // the command in redis.acl_check_cmd has the wrong number of arguments; empty if that is not an error
}

var scripts70 = Scripts{
	ErrLogLevel:     "ERR Invalid debug level.",
	ErrSetReplArity: "ERR redis.set_repl() requires two arguments.",
}

var scripts86 = Scripts{
	ShortNumbers:         true,
	CallsBlocking:        true,
	TracksCalls:          true,
	ValkeyConstants:      true,
	NamesServer:          true,
	SubscribeNeedsMemory: true,
	FollowersAsMasters:   true,
	SelectInMulti:        true,
	KeepsUsed:            true,
	ErrLogLevel:          "ERR Invalid log level.",
	ErrSetReplArity:      "ERR redis.set_repl() requires one argument.",
	ErrCheckArity:        "ERR Wrong number of args for redis.acl_check_cmd()",
}
