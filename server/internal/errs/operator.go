package errs

import "strings"

// The errors of CLIENT. Those with formatting verbs are format strings.
const (
	ClientID       = "ERR Invalid client ID"
	ClientIDRange  = "ERR client-id should be greater than 0"
	FilterInteger  = "ERR %s is not an integer or out of range"
	FilterPositive = "ERR %s should be greater than 0"
	FilterDB       = "ERR %s number should be between 0 and %d"
	NoImportMode   = "ERR Server is not in import mode"
	NotKilledAt    = "ERR the clients of the user at %s may still be connected, because that node does not answer; all others were killed"
	NotSavedAt     = "ERR the ACL file of %s may be outdated, because that node does not answer or cannot write it; send ACL SAVE again " +
		"before any ACL LOAD"
)

// FilterLetters returns the error for unknown letters after FLAGS, CAPA or their negations. The option is in lower case.
// Examples are "ERR Unknown flags found in the provided filter: x" and "ERR Unknown flags found in the NOT-FLAGS filter: x".
func FilterLetters(option, value string) string {
	filter := "provided"
	name, negated := strings.CutPrefix(option, "not-")
	if negated {
		filter = strings.ToUpper(option)
	}
	return "ERR Unknown " + name + " found in the " + filter + " filter: " + value
}

// RedirectPrefix is followed by the leader's address, for clients that have sent CLIENT CAPA redirect.
const RedirectPrefix = "REDIRECT "

// The errors of SLOWLOG, COMMANDLOG and BGSAVE CANCEL.
const (
	LogCount = "ERR count should be greater than or equal to -1"
	LogType  = "ERR type should be one of the following: slow, large-request, large-reply"
	NoSave   = "ERR Background saving is currently not in progress or scheduled"
)

// The errors of HOTKEYS. Those with formatting verbs are format strings.
const (
	HotActive         = "ERR hotkey tracking session already in progress"
	HotNotStopped     = "ERR hotkey tracking session in progress, stop tracking first"
	HotNoMetrics      = "ERR METRICS parameter is required"
	HotMetricsCount   = "ERR METRICS count must be > 0 and <= 2"
	HotMetricsMissing = "ERR METRICS count does not match number of metric types provided"
	HotMetricsUnknown = "ERR METRICS no valid metrics passed. Supported: CPU|NET"
	HotMetricRepeated = "ERR METRICS %s defined more than once!"
	HotCount          = "ERR COUNT must be between 1 and 64"
	HotDuration       = "ERR DURATION must be between 1 and 1000000"
	HotSample         = "ERR SAMPLE ratio must be positive"
	HotNoCluster      = "ERR SLOTS parameter cannot be used in non-cluster mode"
	HotSlotsRepeated  = "ERR SLOTS parameter already specified"
	HotSlotsCount     = "ERR SLOTS count must be between 1 and 16384"
	HotSlotsMissing   = "ERR not enough slot numbers provided"
	HotSlotElsewhere  = "ERR slot %d not handled by this node"
	HotSlotRepeated   = "ERR duplicate slot number"
)

// The errors of CLUSTER SLOT-STATS. The first is a format string.
const (
	SlotStatsRange    = "ERR Start slot number %d is greater than end slot number %d"
	SlotStatsMetric   = "ERR Unrecognized sort metric for ORDERBY."
	SlotStatsLimit    = "ERR Limit has to lie in between 1 and 16384 (maximum number of slots)."
	SlotStatsRepeated = "ERR Multiple filters of the same type are disallowed."
)

// UnknownArgs follows the command's name in the error for an unknown command. Redis 7.0 appends it even if the command has no arguments.
const UnknownArgs = ", with args beginning with: "

// The errors of FAILOVER.
const (
	NoFailover        = "ERR No failover in progress."
	FailoverTimeout   = "ERR FAILOVER timeout must be greater than 0"
	FailoverAtReplica = "ERR FAILOVER is not valid when server is a replica."
	FailoverAlone     = "ERR FAILOVER requires connected replicas."
	FailoverForce     = "ERR FAILOVER with force option requires both a timeout and target HOST and IP."
	FailoverTarget    = "ERR FAILOVER target HOST and PORT is not a replica."
	FailoverOffline   = "ERR FAILOVER target replica is not online."
	FailoverSpread    = "ERR FAILOVER is not valid in a spread cluster, which has several leaders."
)
