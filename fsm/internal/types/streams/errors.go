package streams

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Errors of a blocked XREADGROUP whose stream or group has disappeared. They are not used if dialect.Streams.RerunsBlocked is set.
const (
	errStreamGone = "UNBLOCKED the stream key no longer exists"
	errGroupGone  = "NOGROUP the consumer group this client was blocked on no longer exists"
)

// Errors of commands on streams.
const (
	errStreamID       = "ERR Invalid stream ID specified as stream command argument"
	errStreamStart    = "ERR invalid start ID for the interval"
	errStreamEnd      = "ERR invalid end ID for the interval"
	errAddZero        = "ERR The ID specified in XADD must be greater than 0-0"
	errAddExhausted   = "ERR The stream has exhausted the last possible ID, unable to add more items"
	errAddSmaller     = "ERR The ID specified in XADD is equal or smaller than the target stream top item"
	errAddLarge       = "ERR Elements are too large to be stored"
	errTrimTwice      = "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"
	errTrimLength     = "ERR The MAXLEN argument must be >= 0."
	errTrimLimit      = "ERR The LIMIT argument must be >= 0."
	errTrimLimitAlone = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
	errTrimLimitExact = "ERR syntax error, LIMIT cannot be used without the special ~ option"
	errTrimNothing    = "ERR syntax error, XTRIM must be called with a trimming strategy"
	errSetIDTop       = "ERR The ID specified in XSETID is smaller than the target stream top item"
	errSetIDLength    = "ERR The entries_added specified in XSETID is smaller than the target stream length"
	errEntriesAdded   = "ERR entries_added must be positive"
	errMaxDeleted     = "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"

	errReadNoGroup = "ERR Missing GROUP option for XREADGROUP"
	errReadLast    = "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer " +
		"by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set."
	errReadNew         = "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
	errTimeoutInteger  = "ERR timeout is not an integer or out of range"
	errMinIdleInteger  = "ERR min-idle-time is not an integer or out of range"
	errMinIdleNegative = "ERR min-idle-time must be a positive integer"

	errIDCount    = "ERR Number of IDs must be a positive integer"
	errIDsMissing = "ERR The `numids` parameter must match the number of arguments"

	errProducerTwice = "ERR syntax error, IDMP/IDMPAUTO specified multiple times"
	errProducerID    = "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs"
	errEmptyProducer = "ERR producer ID must be non-empty"
	errEmptyMessage  = "ERR idempotent ID must be non-empty"
	errNoMessage     = "ERR No such message in stream"
	errOtherMessage  = "ERR IID already exists for this producer with a different stream ID"
	errNoSetting     = "ERR At least one parameter must be specified"

	errEntriesRead = "ERR value for ENTRIESREAD must be positive or -1"
	errBusyGroup   = "BUSYGROUP Consumer Group name already exists"
	errGroupNoKey  = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM " +
		"option to create an empty stream automatically."

	errClaimIdle        = "ERR Invalid min-idle-time argument for XCLAIM"
	errClaimIdleOption  = "ERR Invalid IDLE option argument for XCLAIM"
	errClaimTimeOption  = "ERR Invalid TIME option argument for XCLAIM"
	errClaimRetryOption = "ERR Invalid RETRYCOUNT option argument for XCLAIM"
	errAutoclaimIdle    = "ERR Invalid min-idle-time argument for XAUTOCLAIM"
	errAutoclaimCount   = "ERR COUNT must be > 0"
)

// errEmptyOption is the error for an empty argument of IDMP or IDMPAUTO.
func errEmptyOption(option, what string) string {
	return "ERR syntax error, " + option + " requires a non-empty " + what + " ID"
}

// errSettingTwice is the error for an option that is given to XCFGSET twice.
func errSettingTwice(option string) string { return "ERR " + option + " specified multiple times" }

// errSettingRange is the error for an option of XCFGSET that is out of range.
func errSettingRange(option string, maxValue int64, unit string) string {
	return fmt.Sprintf("ERR %s must be between 1 and %d %s", option, maxValue, unit)
}

// errReadOption is the error for an XREAD with an option that only XREADGROUP has.
func errReadOption(option string) string {
	return "ERR The " + option + " option is only supported by XREADGROUP. You called XREAD instead."
}

// errClaimOption is the error for an option that XCLAIM does not have.
func errClaimOption(arg []byte) string {
	return bigcopy.Concat("ERR Unrecognized XCLAIM option '", call.Quoted(arg), "'")
}

// errNoGroup is the error if the key or the group does not exist.
func errNoGroup(key, group []byte) string {
	return bigcopy.Concat("NOGROUP No such key '", call.Quoted(key), "' or consumer group '", call.Quoted(group), "'")
}

// errNoGroupToRead is like errNoGroup, but for XREADGROUP.
func errNoGroupToRead(key, group []byte) string {
	return bigcopy.Concat(errNoGroup(key, group), " in XREADGROUP with GROUP option")
}

// errNoGroupOfKey is the error if the key exists, but not the group.
func errNoGroupOfKey(group, key []byte) string {
	return bigcopy.Concat("NOGROUP No such consumer group '", call.Quoted(group), "' for key name '", call.Quoted(key), "'")
}

// errScriptBlock is the error for a script that calls XREAD or XREADGROUP with BLOCK, whether or not the command would have to wait.
func errScriptBlock(name []byte) string {
	return "ERR " + call.Quoted(name) + " command is not allowed with BLOCK option from scripts"
}
