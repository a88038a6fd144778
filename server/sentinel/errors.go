package sentinel

// Errors with the texts of Redis Sentinel 7.0.
const (
	errSyntax     = "ERR syntax error"
	errNotInteger = "ERR value is not an integer or out of range"
	errNoAuth     = "NOAUTH Authentication required."
	errWrongPass  = "WRONGPASS invalid username-password pair or user is disabled."
	errNoPassword = "ERR AUTH <password> called without any password configured for the default user. " +
		"Are you sure your configuration is correct?"
	errHelloNoAuth = "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> " +
		"option can be used to authenticate the client and select the RESP protocol version at the same time"
	errProtover      = "ERR Protocol version is not an integer or out of range"
	errNoProto       = "NOPROTO unsupported protocol version"
	errClientName    = "ERR Client names cannot contain spaces, newlines or special characters."
	errNoSuchMaster  = "ERR No such master with that name"
	errNoGoodReplica = "NOGOODSLAVE No suitable replica to promote"
	errNoQuorum      = "NOQUORUM %d usable Sentinels. Not enough available Sentinels to reach the specified quorum for this master. " +
		"Not enough available Sentinels to reach the majority and authorize a failover"
)

// Errors that Redis Sentinel does not have.
const (
	errStarting       = "LOADING this node is starting"
	errNoLeader       = "MASTERDOWN this node knows no leader: it is starting, cut off or removed, or there is no majority; ask another Sentinel"
	errFailoverDenied = "NOPERM SENTINEL FAILOVER needs sentinel-password, because the port for clients is protected; " +
		"set one, or send RAFT TRANSFER to the leader"
	errFailoverUser   = "NOPERM SENTINEL FAILOVER needs a user that may also run RAFT TRANSFER"
	errFailoverFailed = "ERR the transfer of the leadership has failed: " // followed by the reason
	errNameLength     = "ERR the name is too long for the Sentinel port"
	errSubscriptions  = "ERR this connection has too many subscriptions for the Sentinel port; use PSUBSCRIBE *"
	errPublish        = "ERR the Sentinel port accepts no messages; if Redis Sentinel has sent this one, switch it off"
)

func errArity(name string) string { return "ERR wrong number of arguments for '" + name + "' command" }

func errSubscriber(name string) string {
	return "ERR Can't execute '" + name + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
}
