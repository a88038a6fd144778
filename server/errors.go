package server

import (
	"errors"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/running"
)

// These are the errors with which a session answers instead of running a command. Where Redis has the same
// error, the text is that of Redis.
const (
	errLoading          = "LOADING Redis is loading the dataset in memory"
	errNoAuth           = "NOAUTH Authentication required."
	errHelloNoAuth      = "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time"
	errWrongPass        = "WRONGPASS invalid username-password pair or user is disabled."
	errNoPassword       = "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"
	errOOM              = "OOM command not allowed when used memory > 'maxmemory'."
	errDisksFull        = "MISCONF the disks of the nodes are nearly full, so commands that need space are refused. Delete data or free disk space: INFO persistence names the nodes"
	errNoReplicas       = "NOREPLICAS Not enough good replicas to write."
	errReadOnly         = "READONLY You can't write against a read only replica."
	errMaxClients       = "ERR max number of clients reached"
	errDebug            = "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server."
	errModule           = "ERR MODULE command not allowed. If the enable-module-command option is set to \"local\", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server."
	errMasterPort       = "ERR Invalid master port"
	errMasterHost       = "ERR Invalid master host"
	errReplicaofLevel   = "ERR REPLICAOF needs feature level 4: upgrade all nodes first"
	errReplicaofJoin    = "ERR that is a node of another cluster, and only a single node that holds nothing can join it"
	errSyncLevel        = "ERR replicas need feature level 4: upgrade all nodes of the cluster first"
	errNoSync           = "NOMASTERLINK Can't SYNC now: " // followed by the reason
	errFailoverToMaster = "ERR PSYNC FAILOVER can't be sent to a master."
	errFilterValues     = "ERR Missing rdb-filter-only values"
	errZeroOrOne        = "ERR value is out of range, value must between 0 and 1"
	errSyntax           = "ERR syntax error"
	errNotInteger       = "ERR value is not an integer or out of range"
	errNoSuchKey        = "ERR no such key"
	errDBIndex          = "ERR DB index is out of range"
	errProtover         = "ERR Protocol version is not an integer or out of range"
	errNoProto          = "NOPROTO unsupported protocol version"
	errClientName       = "ERR Client names cannot contain spaces, newlines or special characters."
	errNotPositive      = "ERR value is out of range, must be positive"
	errReplicaData      = "ERR Replica can't interact with the keyspace"
	errTimeout          = "ERR timeout is not an integer or out of range"
	errTimeoutNegative  = "ERR timeout is negative"
	errTimeoutRange     = "ERR timeout is out of range"
	errNoCluster        = "ERR This instance has cluster support disabled"
	errNoConfig         = "ERR The server is running without a config file"

	errBusyScript   = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
	errBusyFunction = "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
	errNotBusy      = "NOTBUSY No scripts in execution right now."
	errUnkillable   = "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command."
	errDebugWord    = "ERR Use SCRIPT DEBUG YES/SYNC/NO"
	errNoDebugger   = "ERR scripts have no debugger here"

	errReload       = "ERR Error trying to load the RDB dump"
	errReloadOption = "ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options."
	errReloadNoSave = "ERR DEBUG RELOAD NOSAVE is not possible: a node has the data that its log says"

	errUnblocked      = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
	errNestedMulti    = "ERR MULTI calls can not be nested"
	errExecWithout    = "ERR EXEC without MULTI"
	errDiscardWithout = "ERR DISCARD without MULTI"
	errWatchInside    = "ERR WATCH inside MULTI is not allowed"
	errInsideMulti    = "ERR Command not allowed inside a transaction"
	errExecAbort      = "EXECABORT Transaction discarded because of previous errors."
)

// The errors of cluster mode.
const (
	errCrossSlot        = "CROSSSLOT Keys in request don't hash to the same slot"
	errClusterSelect    = "ERR SELECT is not allowed in cluster mode"
	errClusterMove      = "ERR MOVE is not allowed in cluster mode"
	errClusterSwap      = "ERR SWAPDB is not allowed in cluster mode"
	errClusterCopy      = "ERR Copying to another database is not allowed in cluster mode"
	errClusterScript    = "ERR Can not run script on cluster, 'no-cluster' flag is set."
	errClusterFailover  = "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead."
	errSlot             = "ERR Invalid slot"
	errSlotOrCount      = "ERR Invalid slot or number of keys"
	errNotMaster        = "ERR The specified node is not a master"
	errFailoverMaster   = "ERR You should send CLUSTER FAILOVER to a replica"
	errFailoverFailed   = "ERR the transfer of the leadership has failed: " // followed by the reason
	errFailoverNoLeader = "ERR no leader answers; the voters elect one by themselves as soon as a majority of them runs. " +
		"If the majority is lost for good, start a node with --force-new-cluster"

	errSlotRange         = "ERR Invalid or out of range slot"
	errSlotRepeated      = "ERR Slot %d specified multiple times"
	errSlotBusy          = "ERR Slot %d is already busy"
	errSlotUnassigned    = "ERR Slot %d is already unassigned"
	errOwnerAlready      = "ERR I'm already the owner of hash slot %d"
	errNotOwner          = "ERR I'm not the owner of hash slot %d"
	errSetSlot           = "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"
	errTargetNoMaster    = "ERR Target node is not a master"
	errFlushSlots        = "ERR DB must be empty to perform CLUSTER FLUSHSLOTS."
	errReplicateSelf     = "ERR Can't replicate myself"
	errReplicateReplica  = "ERR I can only replicate a master, not a replica."
	errReplicateNotEmpty = "ERR To set a master the node must be empty and without assigned slots."
	errForgetSelf        = "ERR I tried hard but I can't forget myself..."
	errForgetMaster      = "ERR Can't forget my master!"
	errResetKeys         = "ERR CLUSTER RESET can't be called with master nodes containing keys"
	errEpochNotAlone     = "ERR The user can assign a config epoch only when the node does not know any other node."

	errStillChanging  = "TRYAGAIN the cluster has not finished this change yet; RAFT MEMBERS shows whether a node is down"
	errToolsLevel     = "ERR slots can be assigned and moved only when all nodes run a version that can do so"
	errToolsGathering = "ERR the slots are on their way back to one group"
	errMoveFailed     = "ERR the slot has not moved: " // followed by the reason
	errNoOwner        = "ERR a slot cannot be without an owner: move it to another node, with CLUSTER SETSLOT or CLUSTER MIGRATESLOTS"
	errReplicaSlots   = "ERR a replica, or a node that is being removed, cannot be given slots"
	errResetSlots     = "ERR a node that has slots, or is the last one of a spread cluster, cannot be reset"
	errFailoverNoVote = "ERR this node has no vote in the group of a master: send CLUSTER REPLICATE first, and wait until it has the data"
	errChangeJoin     = "ERR nodes do not join by this command: start the new node with --join and the address of a member"
	errChangeEpoch    = "ERR the epoch cannot be set: it is the term of Raft, which each election raises. To start one, use CLUSTER FAILOVER"
)

// The errors of client-side caching.
const (
	errRedirectTwice    = "ERR A client can only redirect to a single other client"
	errRedirectNobody   = "ERR The client ID you want redirect to does not exist"
	errPrefixAlone      = "ERR PREFIX option requires BCAST mode to be enabled"
	errSwitchBcast      = "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode."
	errBcastOpt         = "ERR OPTIN and OPTOUT are not compatible with BCAST"
	errOptBoth          = "ERR You can't specify both OPTIN mode and OPTOUT mode"
	errSwitchOpt        = "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode."
	errCachingUntracked = "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"
	errCachingYes       = "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
	errCachingNo        = "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."
)

// errDenied is what protected mode tells a client from another machine.
const errDenied = "DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the default user. " +
	"In this mode connections are only accepted from the loopback interface. " +
	"If you want to connect from external computers to Redis you may adopt one of the following solutions: " +
	"1) Just disable protected mode sending the command 'CONFIG SET protected-mode no' from the loopback interface by connecting to Redis from the same host the server is running, " +
	"however MAKE SURE Redis is not publicly accessible from internet if you do so. Use CONFIG REWRITE to make this change permanent. " +
	"2) Alternatively you can just disable the protected mode by editing the Redis configuration file, and setting the protected mode option to 'no', and then restarting the server. " +
	"3) If you started the server manually just for testing, restart it with the '--protected-mode no' option. " +
	"4) Setup a an authentication password for the default user. " +
	"NOTE: You only need to do one of the above things in order for the server to start accepting connections from the outside."

// These are the errors of the cluster. CLUSTERDOWN and TRYAGAIN guarantee that the command was not and will not be applied.
// UNCERTAIN is the only reply to a write that guarantees nothing; clients do not retry by themselves after this prefix.
// docs/errors.md has the table.
const (
	errRemoved        = "CLUSTERDOWN this node was removed from the cluster: connect to another one; the command was not applied"
	errNoLeader       = "CLUSTERDOWN the cluster has no leader that this node can reach; the command was not applied"
	errNotJoined      = "CLUSTERDOWN this node has not joined a cluster yet; the command was not applied"
	errCatchingUp     = "CLUSTERDOWN this node has not caught up with its cluster since its start; the command was not applied"
	errReadWait       = "CLUSTERDOWN this node could not make sure in time that its data are recent enough"
	errNoMaster       = "CLUSTERDOWN this node is not a master: reload the list of masters, or send READONLY to read; the command was not applied"
	errMovingOn       = "TRYAGAIN the leader takes no more commands at the moment; the command was not applied"
	errUncertain      = "UNCERTAIN the command may or may not have been applied, or may be applied later"
	errRights         = "TRYAGAIN the user or its permissions have just changed; the command was not applied"
	errItemLength     = "TOOLARGE the command is longer than max-item-bytes; it was not applied"
	errNotSpread      = "ERR the cluster is not spread over several groups: send RAFT SPREAD first"
	errGroupAlive     = "ERR group %d has a majority, and nothing has to be given up"
	errGathering      = "ERR the slots are being gathered in group 0: send RAFT SPREAD to stop that"
	errGatherAuto     = "ERR the cluster would be spread again: set cluster-auto-balance to no first"
	errNoHomeGroup    = "ERR the node has no home group: it is new, drained or a replica; RAFT GROUPS lists the homes"
	errCannotTake     = "ERR the group cannot take slots: it is group 0, its home node is draining, or not all of its members are voters yet"
	errDrainLast      = "ERR no other node could take the slots: add a node, or send RAFT GATHER"
	errNoSuchMember   = "ERR no node of the cluster has this address; the nodes are "                     // followed by their addresses
	errSeveralMembers = "ERR several nodes have this address; see RAFT MEMBERS, and give one of the IDs " // followed by them
	errNotLead        = "ERR this node does not lead the group; no leader is known"
	errSnapshot       = "ERR Background save already in progress"
	errPatternLong    = "ERR the pattern takes too long to compare with all channels"
)

// These are the methods that errors of a Cluster may have; see there.
type (
	notLeader interface{ NotLeader() (addr string) }
	queueFull interface{ QueueFull() bool }
	tooLarge  interface{ TooLarge() bool }
	disksFull interface{ DisksFull() bool }
	unknown   interface{ Unknown() bool }
)

// outcomeOf returns the outcome that an error of Propose or Forward stands for. An error without any of the methods
// leaves the outcome uncertain.
func outcomeOf(err error) forward.Outcome {
	if err == nil {
		return forward.Applied
	}
	return failure(err)
}

// failure is separate from outcomeOf because its variables are allocated on the heap, even if there is no error.
func failure(err error) forward.Outcome {
	var lead notLeader
	var full queueFull
	var large tooLarge
	var open unknown
	var disks disksFull
	switch {
	case errors.As(err, &open) && open.Unknown():
		return forward.Uncertain
	case errors.As(err, &large) && large.TooLarge():
		return forward.RefusedLarge
	case errors.As(err, &disks) && disks.DisksFull():
		return forward.RefusedDisks
	case errors.As(err, &full) && full.QueueFull():
		return forward.RefusedFull
	case errors.As(err, &lead):
		return forward.NotApplied
	}
	return forward.Uncertain
}

// outcomeText returns the error text for the client.
func outcomeText(o forward.Outcome) string {
	switch o {
	case forward.NotApplied:
		return errNoLeader
	case forward.RefusedFull:
		return errMovingOn
	case forward.RefusedLarge:
		return errItemLength
	case forward.StaleACL:
		return errRights
	case forward.RefusedMemory:
		return errOOM
	case forward.RefusedReplicas:
		return errNoReplicas
	case forward.RefusedDisks:
		return errDisksFull
	}
	return errUncertain
}

// errDenyBlocking is the error for a command that would have to wait within a transaction.
func errDenyBlocking(name string) string {
	return "ERR " + name + " isn't allowed for a DENY BLOCKING client"
}

// errSubscriber is the error for a command that a RESP2 client may not run while it subscribes.
func errSubscriber(name string) string {
	return "ERR Can't execute '" + name + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
}

func errSubcommandArgs(container string, word []byte) string {
	return "ERR unknown subcommand or wrong number of arguments for '" + string(word) + "'. Try " + container + " HELP."
}

// errPrefixOverlap is the error for a prefix that overlaps with another one: an existing prefix of the client, or one in the same command.
func errPrefixOverlap(prefix, other string, existing bool) string {
	kind := "another provided"
	if existing {
		kind = "an existing"
	}
	return "ERR Prefix '" + commandinfo.CText([]byte(prefix), len(prefix)) + "' overlaps with " + kind + " prefix '" +
		commandinfo.CText([]byte(other), len(other)) + "'. Prefixes for a single client must not overlap."
}

func errMoved(slot uint16, addr string) string {
	return "MOVED " + strconv.Itoa(int(slot)) + " " + addr
}

// busyText returns the error for commands that a busy script prevents. It says how to stop the script.
func busyText(r *running.Script) string {
	if r.Function {
		return errBusyFunction
	}
	return errBusyScript
}

// errReplicaofMulti protects the cluster from Redis Sentinel, which sends REPLICAOF in one transaction with CONFIG REWRITE and CLIENT
// KILL. The error discards all three.
const errReplicaofMulti = "ERR REPLICAOF is not allowed inside a transaction; if Redis Sentinel has sent it, switch that off and use sentinel-port"

func errArity(name string) string {
	return "ERR wrong number of arguments for '" + name + "' command"
}

// errExecRefused is the error for an EXEC that was refused before it ran; text is the reason.
func errExecRefused(text string) string {
	return "EXECABORT Transaction discarded because of: " + strings.TrimPrefix(text, "ERR ")
}

// errDeniedCommand is the error for a command that the user may not run.
func errDeniedCommand(name string, r acl.Reason) string {
	switch r {
	case acl.DeniedKey:
		return "NOPERM this user has no permissions to access one of the keys used as arguments"
	case acl.DeniedChannel:
		return "NOPERM this user has no permissions to access one of the channels used as arguments"
	}
	return "NOPERM this user has no permissions to run the '" + name + "' command"
}

// errDeniedQueued is the reply, within that of EXEC, to a command that the user may no longer run.
func errDeniedQueued(r acl.Reason) string {
	why := "no permission to execute the command or subcommand"
	switch r {
	case acl.DeniedKey:
		why = "no permission to touch the specified keys"
	case acl.DeniedChannel:
		why = "no permission to access one of the channels used as arguments"
	}
	return "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: " + why
}

// errNotIntroduced is the error for a command that the feature level of the cluster does not have yet.
func errNotIntroduced(spec *command.Spec, args [][]byte) string {
	if parent := spec.Parent(); parent != nil {
		return commandinfo.UnknownSubcommand(parent.Name, args[1])
	}
	return commandinfo.UnknownCommand(args)
}
