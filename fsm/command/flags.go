package command

// Flags say what a command may do and when it may run. Most come from Redis. RunInMulti and the flags after it replace
// checks that Redis makes for specific commands, and do not appear in COMMAND INFO.
type Flags uint64

const (
	// Write: changes the data set; goes through the log.
	Write Flags = 1 << iota
	// ReadOnly: looks at the data set, changes nothing.
	ReadOnly
	// DenyOOM: may need more memory; rejected while memory is low.
	DenyOOM
	// Admin: for administrators, such as CONFIG SET.
	Admin
	// PubSub: belongs to publish/subscribe.
	PubSub
	// NoScript: cannot be called from a script.
	NoScript
	// Blocking: may block the client until something happens.
	Blocking
	// Loading: allowed while the data is being loaded.
	Loading
	// Stale: allowed on a node that knows no leader.
	Stale
	// SkipMonitor: not shown to MONITOR.
	SkipMonitor
	// SkipSlowlog: not recorded in the slow log.
	SkipSlowlog
	// Asking: behaves as if ASKING had been sent before it.
	Asking
	// Fast: takes constant or logarithmic time.
	Fast
	// NoAuth: allowed before the client has authenticated.
	NoAuth
	// MayReplicate: not a write in itself, but may have to reach the other nodes. Without ReadOnly the command
	// always goes through the log (EVAL, PUBLISH). With ReadOnly it does so only if there is something to change
	// (PFCOUNT).
	MayReplicate
	// NoMandatoryKeys: has keys, but is also valid without any.
	NoMandatoryKeys
	// Protected: rejected unless enable-debug-command allows it for the client (DEBUG).
	Protected
	// NoAsyncLoading: refused while a replica loads new data and still serves the old data.
	NoAsyncLoading
	// NoMulti: refused inside MULTI.
	NoMulti
	// AllowBusy: allowed while a script or a function exceeds its time limit.
	AllowBusy
	// SysCmd: for use between servers, not by applications; COMMAND DOCS says so.
	SysCmd
	// Internal: created by a node. Clients cannot send it and do not see it.
	Internal
	// Own: a command of redraft that no version of Redis has.
	Own
	// RunInMulti: runs immediately between MULTI and EXEC instead of being queued.
	RunInMulti
	// RunQueue: runs the commands that were queued since MULTI, and so may do anything that those commands do (EXEC).
	RunQueue
	// AllowSubscriber: allowed for a subscribed client that uses RESP2, in which other replies cannot be distinguished
	// from messages.
	AllowSubscriber
	// AlwaysTouch: updates the access time of keys even after CLIENT NO-TOUCH on (TOUCH).
	AlwaysTouch
	// KeepCaching: does not end the effect of CLIENT CACHING on the next command (the subcommands of CLIENT).
	KeepCaching
	// Large: may be longer than max-item-bytes even below feature level 8, outside transactions and scripts (RESTORE).
	Large
	// WholeDatabase: a write that deletes or swaps whole databases. The node that receives it from a client writes a log message
	// (FLUSHALL).
	WholeDatabase
	// AllGroups: changes something that all groups of a sharded cluster share. Only group 0 runs it (FUNCTION LOAD).
	AllGroups
	// Amplifies: may store far more bytes than its arguments contain, so it checks first that there is room for them (COPY,
	// SETRANGE). A command that needs that much memory only while it runs also has the flag (LMOVE, SPOP).
	Amplifies
	// DatesSamples: may store data under the time of its arrival, and loses data if two such times are equal (TS.ADD).
	DatesSamples
	// NamesLinks: replies with the names of keys that its key is linked to, as far as the user may see them (TS.INFO).
	NamesLinks
)

// flagWords are the words of COMMAND INFO in the order in which it shows them. Flags without a word are not shown.
// movablekeys is derived from the keys, so it has no flag.
var flagWords = [...]struct {
	flag Flags
	word string
}{
	{Write, "write"},
	{ReadOnly, "readonly"},
	{DenyOOM, "denyoom"},
	{Admin, "admin"},
	{PubSub, "pubsub"},
	{NoScript, "noscript"},
	{Blocking, "blocking"},
	{Loading, "loading"},
	{Stale, "stale"},
	{SkipMonitor, "skip_monitor"},
	{SkipSlowlog, "skip_slowlog"},
	{Asking, "asking"},
	{Fast, "fast"},
	{NoAuth, "no_auth"},
	{NoMandatoryKeys, "no_mandatory_keys"},
	{NoAsyncLoading, "no_async_loading"},
	{NoMulti, "no_multi"},
	{0, "movablekeys"},
	{AllowBusy, "allow_busy"},
}

// words returns the flags as COMMAND INFO shows them.
func (f Flags) words(movable bool) []string {
	words := []string{}
	for _, w := range flagWords {
		if (w.flag == 0 && movable) || f&w.flag != 0 {
			words = append(words, w.word)
		}
	}
	return words
}
