package timeseries

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

// The errors for clients. As in Redis, some do not begin with an error code such as ERR.
const (
	errMissing   = "ERR TSDB: the key does not exist"
	errExists    = "ERR TSDB: key already exists"
	errNotSeries = "ERR TSDB: the key is not a TSDB key"
	errWrongType = "ERR " + call.ErrWrongType

	// errArity stands for call.ErrArity, which needs the command's name; see refuse.
	errArity = "arity"

	// Options.
	errLabels            = "ERR TSDB: Couldn't parse LABELS"
	errRetention         = "ERR TSDB: Couldn't parse RETENTION"
	errNegativeRetention = "TSDB: Couldn't parse RETENTION"
	errChunkSize         = "ERR TSDB: Couldn't parse CHUNK_SIZE"
	errChunkSizeRange    = "ERR " + textChunkSize
	textChunkSize        = "TSDB: CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]"
	errEncoding          = "ERR TSDB: unknown ENCODING parameter"
	errPolicy            = "ERR TSDB: Couldn't parse DUPLICATE_POLICY"
	errUnknownPolicy     = "ERR TSDB: Unknown DUPLICATE_POLICY"
	errIgnore            = "ERR TSDB: Couldn't parse IGNORE"
	errNegativeIgnore    = "ERR TSDB: IGNORE arguments cannot be negative"

	// Samples.
	errValue        = "ERR TSDB: invalid value"
	errTime         = "ERR TSDB: invalid timestamp"
	errNegativeTime = "ERR TSDB: invalid timestamp, must be a nonnegative integer"
	errTooOld       = "ERR TSDB: Timestamp is older than retention"
	errDuplicate    = "ERR TSDB: Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode, or either current or " +
		"new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM"
	errIncrement     = "ERR TSDB: invalid increase/decrease value"
	errIncrementTime = "TSDB: timestamp must be equal to or higher than the maximum existing timestamp"
	errIncrementNaN  = "ERR TSDB: cannot increment/decrement NaN value"
	errDeleteTooOld  = "ERR TSDB: When a series has compactions, deleting samples or compaction buckets beyond the series retention period " +
		"is not possible"

	// Rules.
	errSameKey         = "ERR TSDB: the source key and destination key should be different"
	errSourceHasSource = "ERR TSDB: the source key already has a source rule"
	errDestHasRules    = "ERR TSDB: the destination key already has a dst rule"
	errDestHasSource   = "ERR TSDB: the destination key already has a src rule"
	errNoRule          = "ERR TSDB: compaction rule does not exist"
	errRuleAlignment   = "ERR TSDB: Couldn't parse alignTimestamp"
	errRuleSlots       = "CROSSSLOT Keys in request don't hash to the same slot"

	// Ranges.
	errLatest       = "ERR TSDB: wrong 3rd argument"
	errFrom         = "ERR TSDB: wrong fromTimestamp"
	errTo           = "ERR TSDB: wrong toTimestamp"
	errNoCount      = "ERR TSDB: COUNT argument is missing"
	errCount        = "ERR TSDB: Couldn't parse COUNT"
	errCountRange   = "ERR TSDB: Invalid COUNT value"
	errAggregation  = "ERR TSDB: Couldn't parse AGGREGATION"
	errAggregator   = "ERR TSDB: Unknown aggregation type"
	errDuration     = "ERR TSDB: bucketDuration must be greater than zero"
	errEmptyPlace   = "ERR TSDB: EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag"
	errStampPlace   = "ERR TSDB: BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag"
	errStamp        = "ERR TSDB: unknown BUCKETTIMESTAMP parameter"
	errAlign        = "ERR TSDB: unknown ALIGN parameter"
	errAlignAlone   = "ERR TSDB: ALIGN parameter can only be used with AGGREGATION"
	errAlignStart   = "ERR TSDB: start alignment can only be used with explicit start timestamp"
	errAlignEnd     = "ERR TSDB: end alignment can only be used with explicit end timestamp"
	errNoValueRange = "ERR TSDB: FILTER_BY_VALUE one or more arguments are missing"
	errMin          = "ERR TSDB: Couldn't parse MIN"
	errMax          = "ERR TSDB: Couldn't parse MAX"
	errNoTimes      = "ERR TSDB: FILTER_BY_TS one or more arguments are missing"

	// Queries by labels.
	errNoFilter     = "ERR TSDB: missing FILTER argument"
	errEmptyFilter  = "ERR TSDB: missing labels for filter argument"
	errFilter       = "ERR TSDB: failed parsing labels"
	errNoMatcher    = "ERR TSDB: please provide at least one matcher"
	errBothLabels   = "ERR TSDB: cannot accept WITHLABELS and SELECT_LABELS together"
	errManySelected = "ERR TSDB: reached max size for SELECT_LABELS"
	errNoneSelected = "ERR TSDB: SELECT_LABELS should have at least 1 parameter"
	errGroupPlace   = "ERR TSDB: GROUPBY should always come after filter"
	errReducer      = "ERR TSDB: Invalid reducer type"
	errNoPermission = "NOPERM TSDB: current user doesn't have read permission to one or more keys that match the specified filter"
)

// The errors that Redis does not have.
const (
	errManyLabels = "ERR TSDB: a series can have at most 4096 labels"
	errManyRules  = "ERR TSDB: a series can have at most 1024 rules"
	errManyEmpty  = "ERR TSDB: the result has more than 10000000 empty buckets. Use a shorter range, longer buckets or COUNT"
	errPartial    = "ERR TSDB: a group has sent a result that this node cannot read"
	errMergeWork  = "ERR TSDB: merging the results of the groups needs more work than max-command-work allows"
	errRemoved    = "ERR TSDB: the series no longer has all samples of that time, so a compaction rule could not update its result. " +
		"Correct the destination instead, or delete its results to compute them again"
	errOtherLabels = "ERR TSDB: a destination of ts-compaction-policy has the results of an earlier source with other labels. " +
		"Rename or delete it, or change its labels with TS.ALTER"
	errAmbiguousFilter = "ERR TSDB: a filter has quotes or spaces around a value, but a series has that value exactly as it is written. " +
		"To select that series, enclose the whole value in quotes"
	errSpacedFilter  = "ERR TSDB: a filter must not have spaces around its operator"
	errFixedEncoding = "ERR TSDB: the ENCODING of an existing series cannot be changed"
	errUnknown       = "ERR TSDB: unknown argument "
	errOption        = "ERR TSDB: the option "
)

func errUnknownOption(word []byte) string {
	const maxQuoted = 64
	return errUnknown + strconv.QuoteToASCII(string(word[:min(len(word), maxQuoted)]))
}

func errMisplacedOption(name string) string { return errOption + name + " must come before LABELS" }

func errRepeatedOption(name string) string { return errOption + name + " is given more than once" }

// refuse answers with an error. One that a single Redis server would not give rolls back the script or transaction.
func refuse(ctx *call.Context, problem string) {
	if problem == errArity {
		problem = call.ErrArity(ctx.Name())
	}
	ctx.Fail(problem, errManyLabels, errManyRules, errManyEmpty, errRemoved, errFixedEncoding, errUnknown, errOption, errRuleSlots,
		errOtherLabels, errAmbiguousFilter, errSpacedFilter)
}
