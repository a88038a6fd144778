package scripting

// The errors after which clients send the command again.
const (
	ErrNoScript   = "NOSCRIPT No matching script. Please use EVAL."
	ErrNoFunction = "ERR Function not found"
)

// Errors of scripts, and of the commands that they call. Like those above, they use Redis' exact wording, because clients compare the text.
const (
	errNegativeKeys   = "ERR Number of keys can't be negative"
	errScriptFlush    = "ERR SCRIPT FLUSH only support SYNC|ASYNC option"
	errScriptWrites   = "ERR Can not execute a script with write flag using *_ro command."
	errScriptUnknown  = "ERR Unknown Redis command called from script"
	errScriptArity    = "ERR Wrong number of args calling Redis command from script"
	errReadOnlyScript = "ERR Write commands are not allowed from read-only scripts."
	errScriptNonLocal = "ERR Script attempted to access a non local key in a cluster node"
)

// Errors of WAIT and WAITAOF in scripts.
const (
	errWaitLocal    = "ERR value is out of range, value must between 0 and 1"
	errWaitReplicas = "ERR value is out of range, must be positive"
	errWaitTimeout  = "ERR timeout is not an integer or out of range"
	errWaitRange    = "ERR timeout is out of range"
)

// Errors of functions.
const (
	errKeysNumber    = "ERR Bad number of keys provided"
	errNoLibrary     = "ERR Library not found"
	errFunctionFlush = "ERR FUNCTION FLUSH only supports SYNC|ASYNC option"
	errNoLibraryName = "ERR library name argument was not given"
	errRestorePolicy = "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE."
)

// Errors that Redis does not have.
const (
	errScriptsFull   = "ERR the script cache is full: SCRIPT FLUSH empties it"
	errScriptAllKeys = "ERR Commands on all keys of a spread cluster are not allowed from script"
	errNodes         = "ERR this is for a node to answer"
)
