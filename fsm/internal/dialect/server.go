package dialect

// Server lists the differences in the commands about connections and the node.
type Server struct {
	ClientTotals    bool // CLIENT LIST has the fields watch, io-thread, tot-net-in, tot-net-out and tot-cmds
	ShowsReadOnly   bool // READONLY sets the flag r of CLIENT LIST even outside cluster mode, as in Valkey
	LaterInfo       bool // INFO has the fields and sections that were added after Redis 7.0
	LaterCatalog    bool // COMMAND DOCS has display_text, and COMMAND INFO has the flags and tips of Redis 8.6
	BareGetKeys     bool // COMMAND GETKEYS accepts a command without arguments
	HidesSourceUser bool // MONITOR and the slow log do not show the value of masteruser
	ShortUnknown    bool // the error for an unknown command without arguments ends after its name
	SlotToKeys      bool // MEMORY STATS has overhead.hashtable.slot-to-keys
}

var server70 = Server{SlotToKeys: true}

var server86 = Server{
	ClientTotals: true, ShowsReadOnly: true, LaterInfo: true, LaterCatalog: true, BareGetKeys: true,
	ShortUnknown: true, HidesSourceUser: true,
}
