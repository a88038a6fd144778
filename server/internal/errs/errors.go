// Package errs holds the texts of the errors with which the server answers clients, and derives them from the outcomes of proposals.
package errs

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/running"
)

// These are the errors with which the server answers instead of running a command. Where Redis has the same error, the text is the same as
// in Redis.
const (
	Loading     = "LOADING Redis is loading the dataset in memory"
	NoAuth      = "NOAUTH Authentication required."
	HelloNoAuth = "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> " +
		"option can be used to authenticate the client and select the RESP protocol version at the same time"
	WrongPass  = "WRONGPASS invalid username-password pair or user is disabled."
	NoPassword = "ERR AUTH <password> called without any password configured for the default user. " +
		"Are you sure your configuration is correct?"
	OOM       = "OOM command not allowed when used memory > 'maxmemory'."
	DisksFull = "MISCONF the disks of the nodes are nearly full, so commands that need space are refused. " +
		"Delete data or free disk space: INFO persistence names the nodes"
	NoReplicas = "NOREPLICAS Not enough good replicas to write."
	ReadOnly   = "READONLY You can't write against a read only replica."
	MaxClients = "ERR max number of clients reached"
	Debug      = "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a " +
		"local connection, otherwise you need to set this option in the configuration file, and then restart the server."
	Module = "ERR MODULE command not allowed. If the enable-module-command option is set to \"local\", you can run it from a " +
		"local connection, otherwise you need to set this option in the configuration file, and then restart the server."
	MasterPort       = "ERR Invalid master port"
	MasterHost       = "ERR Invalid master host"
	ReplicaofLevel   = "ERR REPLICAOF needs feature level 4: upgrade all nodes first"
	ReplicaofJoin    = "ERR that is a node of another cluster, and only a single node that holds nothing can join it"
	SyncLevel        = "ERR replicas need feature level 4: upgrade all nodes of the cluster first"
	NoSync           = "NOMASTERLINK Can't SYNC now: " // followed by the reason
	FailoverToMaster = "ERR PSYNC FAILOVER can't be sent to a master."
	FilterValues     = "ERR Missing rdb-filter-only values"
	ZeroOrOne        = "ERR value is out of range, value must between 0 and 1"
	Syntax           = "ERR syntax error"
	NotInteger       = "ERR value is not an integer or out of range"
	NoSuchKey        = "ERR no such key"
	DBIndex          = "ERR DB index is out of range"
	Protover         = "ERR Protocol version is not an integer or out of range"
	NoProto          = "NOPROTO unsupported protocol version"
	ClientName       = "ERR Client names cannot contain spaces, newlines or special characters."
	NotPositive      = "ERR value is out of range, must be positive"
	ReplicaData      = "ERR Replica can't interact with the keyspace"
	Timeout          = "ERR timeout is not an integer or out of range"
	TimeoutNegative  = "ERR timeout is negative"
	TimeoutRange     = "ERR timeout is out of range"
	NoCluster        = "ERR This instance has cluster support disabled"
	NoConfig         = "ERR The server is running without a config file"

	BusyScript   = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
	BusyFunction = "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
	NotBusy      = "NOTBUSY No scripts in execution right now."
	Unkillable   = "UNKILLABLE Sorry the script already executed write commands against the dataset. " +
		"You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command."
	DebugWord  = "ERR Use SCRIPT DEBUG YES/SYNC/NO"
	NoDebugger = "ERR scripts have no debugger here"

	Reload       = "ERR Error trying to load the RDB dump"
	ReloadOption = "ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options."
	ReloadNoSave = "ERR DEBUG RELOAD NOSAVE is not possible: a node has the data that its log says"

	Unblocked      = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
	NestedMulti    = "ERR MULTI calls can not be nested"
	ExecWithout    = "ERR EXEC without MULTI"
	DiscardWithout = "ERR DISCARD without MULTI"
	WatchInside    = "ERR WATCH inside MULTI is not allowed"
	InsideMulti    = "ERR Command not allowed inside a transaction"
	ExecAbort      = "EXECABORT Transaction discarded because of previous errors."
)

// The errors of cluster mode.
const (
	CrossSlot        = "CROSSSLOT Keys in request don't hash to the same slot"
	ClusterSelect    = "ERR SELECT is not allowed in cluster mode"
	ClusterMove      = "ERR MOVE is not allowed in cluster mode"
	ClusterSwap      = "ERR SWAPDB is not allowed in cluster mode"
	ClusterCopy      = "ERR Copying to another database is not allowed in cluster mode"
	ClusterScript    = "ERR Can not run script on cluster, 'no-cluster' flag is set."
	ClusterFailover  = "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead."
	Slot             = "ERR Invalid slot"
	SlotOrCount      = "ERR Invalid slot or number of keys"
	NotMaster        = "ERR The specified node is not a master"
	FailoverMaster   = "ERR You should send CLUSTER FAILOVER to a replica"
	FailoverFailed   = "ERR the transfer of the leadership has failed: " // followed by the reason
	FailoverNoLeader = "ERR no leader answers; the voters elect one by themselves as soon as a majority of them runs. " +
		"If the majority is lost for good, start a node with --force-new-cluster"

	SlotRange         = "ERR Invalid or out of range slot"
	SlotRepeated      = "ERR Slot %d specified multiple times"
	SlotBusy          = "ERR Slot %d is already busy"
	SlotUnassigned    = "ERR Slot %d is already unassigned"
	OwnerAlready      = "ERR I'm already the owner of hash slot %d"
	NotOwner          = "ERR I'm not the owner of hash slot %d"
	SetSlot           = "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"
	TargetNoMaster    = "ERR Target node is not a master"
	FlushSlots        = "ERR DB must be empty to perform CLUSTER FLUSHSLOTS."
	ReplicateSelf     = "ERR Can't replicate myself"
	ReplicateReplica  = "ERR I can only replicate a master, not a replica."
	ReplicateNotEmpty = "ERR To set a master the node must be empty and without assigned slots."
	ForgetSelf        = "ERR I tried hard but I can't forget myself..."
	ForgetMaster      = "ERR Can't forget my master!"
	ResetKeys         = "ERR CLUSTER RESET can't be called with master nodes containing keys"
	EpochNotAlone     = "ERR The user can assign a config epoch only when the node does not know any other node."

	StillChanging    = "TRYAGAIN the cluster has not finished this change yet; RAFT MEMBERS shows whether a node is down"
	SlotsNeedUpgrade = "ERR slots can be assigned and moved only when all nodes run a version that can do so"
	SlotsGathering   = "ERR the slots are on their way back to one group"
	MoveFailed       = "ERR the slot has not moved: " // followed by the reason
	NoOwner          = "ERR a slot cannot be without an owner: move it to another node, with CLUSTER SETSLOT or CLUSTER MIGRATESLOTS"
	ReplicaSlots     = "ERR a replica, or a node that is being removed, cannot be given slots"
	ResetSlots       = "ERR a node that has slots, or is the last one of a spread cluster, cannot be reset"
	FailoverNoVote   = "ERR this node has no vote in the group of a master: send CLUSTER REPLICATE first, and wait until it has the data"
	ChangeJoin       = "ERR nodes do not join by this command: start the new node with --join and the address of a member"
	ChangeEpoch      = "ERR the epoch cannot be set: it is the term of Raft, which each election raises. To start one, use CLUSTER FAILOVER"
)

// The errors of client-side caching.
const (
	RedirectTwice  = "ERR A client can only redirect to a single other client"
	RedirectNobody = "ERR The client ID you want redirect to does not exist"
	PrefixAlone    = "ERR PREFIX option requires BCAST mode to be enabled"
	SwitchBcast    = "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with " +
		"a different mode."
	BcastOpt  = "ERR OPTIN and OPTOUT are not compatible with BCAST"
	OptBoth   = "ERR You can't specify both OPTIN mode and OPTOUT mode"
	SwitchOpt = "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with " +
		"a different mode."
	CachingUntracked = "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"
	CachingYes       = "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
	CachingNo        = "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."
)

// Denied is the error for a client that connects from another machine in protected mode.
const Denied = "DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the default user. " +
	"In this mode connections are only accepted from the loopback interface. " +
	"If you want to connect from external computers to Redis you may adopt one of the following solutions: " +
	"1) Just disable protected mode sending the command 'CONFIG SET protected-mode no' from the loopback interface by connecting to " +
	"Redis from the same host the server is running, " +
	"however MAKE SURE Redis is not publicly accessible from internet if you do so. Use CONFIG REWRITE to make this change permanent. " +
	"2) Alternatively you can just disable the protected mode by editing the Redis configuration file, and setting the protected mode " +
	"option to 'no', and then restarting the server. " +
	"3) If you started the server manually just for testing, restart it with the '--protected-mode no' option. " +
	"4) Setup a an authentication password for the default user. " +
	"NOTE: You only need to do one of the above things in order for the server to start accepting connections from the outside."

// These are the errors of the cluster. CLUSTERDOWN and TRYAGAIN guarantee that the command was not and will not be applied. UNCERTAIN is
// the only reply to a write that guarantees nothing; clients do not retry automatically after this prefix. docs/errors.md has the table.
const (
	Removed    = "CLUSTERDOWN this node was removed from the cluster: connect to another one; the command was not applied"
	NoLeader   = "CLUSTERDOWN the cluster has no leader that this node can reach; the command was not applied"
	NotJoined  = "CLUSTERDOWN this node has not joined a cluster yet; the command was not applied"
	CatchingUp = "CLUSTERDOWN this node has not caught up with its cluster since its start; the command was not applied"
	ReadWait   = "CLUSTERDOWN this node could not make sure in time that its data are recent enough"
	NoMaster   = "CLUSTERDOWN this node is not a master: reload the list of masters, or send READONLY to read; the command was not " +
		"applied"
	MovingOn       = "TRYAGAIN the leader takes no more commands at the moment; the command was not applied"
	Uncertain      = "UNCERTAIN the command may or may not have been applied, or may be applied later"
	Rights         = "TRYAGAIN the user or its permissions have just changed; the command was not applied"
	ItemLength     = "TOOLARGE the command is longer than max-item-bytes; it was not applied"
	NotSpread      = "ERR the cluster is not spread over several groups: send RAFT SPREAD first"
	GroupAlive     = "ERR group %d has a majority, and nothing has to be given up"
	Gathering      = "ERR the slots are being gathered in group 0: send RAFT SPREAD to stop that"
	GatherAuto     = "ERR the cluster would be spread again: set cluster-auto-balance to no first"
	NoHomeGroup    = "ERR the node has no home group: it is new, drained or a replica; RAFT GROUPS lists the homes"
	CannotTake     = "ERR the group cannot take slots: it is group 0, its home node is draining, or not all of its members are voters yet"
	DrainLast      = "ERR no other node could take the slots: add a node, or send RAFT GATHER"
	NoSuchMember   = "ERR no node of the cluster has this address; the nodes are "                     // followed by their addresses
	SeveralMembers = "ERR several nodes have this address; see RAFT MEMBERS, and give one of the IDs " // followed by those nodes
	MemberName     = "ERR the ID or the address is too long"
	NotLead        = "ERR this node does not lead the group; no leader is known"
	Snapshot       = "ERR Background save already in progress"
	PatternLong    = "ERR the pattern takes too long to compare with all channels"
)

// DenyBlocking is the error for a command that would have to wait within a transaction.
func DenyBlocking(name string) string {
	return "ERR " + name + " isn't allowed for a DENY BLOCKING client"
}

// Subscriber is the error for a command that a RESP2 client may not run while it is subscribed.
func Subscriber(name string) string {
	return "ERR Can't execute '" + name + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
}

// SubcommandArgs is the error for a subcommand that is unknown, or has the wrong number of arguments.
func SubcommandArgs(container string, word []byte) string {
	return "ERR unknown subcommand or wrong number of arguments for '" + string(word) + "'. Try " + container + " HELP."
}

// PrefixOverlap is the error for a prefix that overlaps with another one: an existing prefix of the client, or one in the same command.
func PrefixOverlap(prefix, other string, existing bool) string {
	kind := "another provided"
	if existing {
		kind = "an existing"
	}
	return "ERR Prefix '" + commandinfo.CText([]byte(prefix), len(prefix)) + "' overlaps with " + kind + " prefix '" +
		commandinfo.CText([]byte(other), len(other)) + "'. Prefixes for a single client must not overlap."
}

// Moved is the error that sends a client to the node at addr.
func Moved(slot uint16, addr string) string {
	return "MOVED " + strconv.Itoa(int(slot)) + " " + addr
}

// BusyText returns the error for commands that a busy script prevents. It says how to stop the script.
func BusyText(r *running.Script) string {
	if r.Function {
		return BusyFunction
	}
	return BusyScript
}

// ReplicaofMulti protects the cluster from Redis Sentinel, which sends REPLICAOF in one transaction with CONFIG REWRITE and CLIENT
// KILL. The error discards all three.
const ReplicaofMulti = "ERR REPLICAOF is not allowed inside a transaction; if Redis Sentinel has sent it, switch that off and use " +
	"sentinel-port"

// Arity is the error for a command with the wrong number of arguments.
func Arity(name string) string {
	return "ERR wrong number of arguments for '" + name + "' command"
}

// UseUnknown is the error of OBJECT IDLETIME and OBJECT FREQ if a node that may have read the key does not answer.
func UseUnknown(reason error) string { return "TRYAGAIN " + reason.Error() }

// OutOfOrder is the reason why EXEC refuses a transaction in which the command first would have to take effect before the command second.
func OutOfOrder(first, second string) string {
	return "ERR '" + first + "' cannot take effect before '" + second + "' inside a transaction; send it before MULTI, or make it the last command"
}

// Reasons why EXEC refuses a transaction whose messages, which follow its reply, the client could not read.
const (
	ProtocolWithMessages = "ERR the protocol of a client that gets messages cannot change inside a transaction; send HELLO before MULTI"
	UnsubscribedMessages = "ERR in RESP2, a transaction cannot end the last subscription after publishing to it; unsubscribe after EXEC"
)

// ExecRefused is the error for an EXEC that was refused before it ran; text is the reason.
func ExecRefused(text string) string {
	return "EXECABORT Transaction discarded because of: " + strings.TrimPrefix(text, "ERR ")
}

// DatabaseRules is the error for ACL rules about databases in a cluster where some nodes run an earlier version.
const DatabaseRules = "ERR ACL rules about databases need feature level 9: upgrade all nodes first"

// DeniedQueued is the error for a queued command that the user may no longer run. It appears inside the reply to EXEC.
func DeniedQueued(r acl.Reason) string {
	why := "no permission to execute the command or subcommand"
	switch r {
	case acl.DeniedKey:
		why = "no permission to touch the specified keys"
	case acl.DeniedChannel:
		why = "no permission to access one of the channels used as arguments"
	case acl.DeniedDatabase:
		why = "no permission"
	}
	return "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: " + why
}

// NotIntroduced is the error for a command that the feature level of the cluster does not have yet.
func NotIntroduced(spec *command.Spec, args [][]byte) string {
	if parent := spec.Parent(); parent != nil {
		return commandinfo.UnknownSubcommand(parent.Name, args[1])
	}
	return commandinfo.UnknownCommand(args)
}

// KeysHeld is the error for a command that has not got its turn among the transactions that span groups within request-timeout.
const KeysHeld = "TRYAGAIN The keys are held by a transaction that waits for another group, or are moving; the command was not executed"

// SlotMoving is the error for a command that no group has accepted within request-timeout.
const SlotMoving = "TRYAGAIN The slot is moving, or no member of its group answers; the command was not executed"

// The errors of a sharded cluster.
const (
	SpreadDatabase = "ERR Database 0 of a spread cluster cannot exchange keys with other databases"
	SpreadMulti    = "ERR Commands on all keys of a spread cluster are not allowed inside a transaction"
	Partial        = "UNCERTAIN the command may have been applied to only some keys: " // followed by the error for the other keys
)

// ScriptKilled is the reply to a script that was killed, but ended for another reason before it noticed the kill.
const ScriptKilled = "ERR Script killed by user with SCRIPT KILL..."

// Installing is used instead of Loading for a read that did not run because the node is loading the leader's snapshot. The longer text
// distinguishes it from Loading, which may also be the reply of a command that has run.
const Installing = Loading + " from the leader's snapshot"

// Restoring is used instead of Loading while the keys of a sharded cluster are being restored.
const Restoring = Loading + " from a backup"
