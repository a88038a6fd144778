package errs

// The errors of RAFT ONCE.
const (
	OnceLength    = "ERR a token must have 1 to 256 bytes"
	OnceAlone     = "ERR RAFT ONCE needs a command, unless it comes right after MULTI"
	OnceInMulti   = "ERR a transaction has one token: send RAFT ONCE without a command, right after MULTI"
	OnceBlocking  = "ERR a command with a token cannot block; use the form that does not wait"
	OnceOnlyReads = "ERR a transaction with a token needs a write"
	OnceAllKeys   = "ERR a command on all keys of a spread cluster cannot have a token"
	OnceDocuments = "ERR a command that deletes the documents of an index cannot have a token, because it takes several steps"
)

// OnceOrderHint is added to the error for an unknown command if the token is the name of a command.
const OnceOrderHint = "(the token must come before the command)"

// OnceCommand returns the error for a command that RAFT ONCE does not run.
func OnceCommand(name string) string {
	return "ERR '" + name + "' cannot have a token: RAFT ONCE is for commands that write data in one step"
}

// OnceQueued returns the error for a command that a transaction with a token must not contain.
func OnceQueued(name string) string {
	return "ERR '" + name + "' is not allowed in a transaction with a token, because it concerns one node or connection"
}
