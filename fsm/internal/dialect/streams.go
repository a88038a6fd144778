package dialect

// Streams lists the differences in the commands on streams.
type Streams struct {
	// ActiveTimes makes every attempt to read or claim entries create the consumer and update its seen time. The time of the consumer's
	// last successful attempt is kept separately, and XINFO shows both. Without this switch, only a successful attempt has an effect.
	ActiveTimes bool
	// ShowsProducers adds the fields about idempotent producers to XINFO STREAM.
	ShowsProducers bool
	// LagOverGaps makes a group's lag and its entries-read counter account for entries that were removed before the group could read them.
	LagOverGaps bool
	// LimitsEntriesRead caps ENTRIESREAD at the number of entries that were ever added.
	LimitsEntriesRead bool
	// CountsRereads makes INFO count a change when a consumer rereads its pending entries.
	CountsRereads bool
	// RerunsBlocked lets a read that has waited reply as if it had just arrived: from all its streams, and with the same errors.
	RerunsBlocked bool

	ErrSequenceUsedUp      string // XADD with "ms-*" has run out of sequence numbers
	ErrSetIDBelowDeleted   string // XSETID was given an ID below that of a deleted entry; empty if that is not an error
	ErrReadUnbalanced      string // XREAD was not given an ID for each key
	ErrReadGroupUnbalanced string // the same for XREADGROUP
	ErrReadGroupNewest     string // XREADGROUP was given the ID "+"
	ErrReadClaim           string // XREAD was given the option CLAIM
}

const errReadUnbalanced70 = "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified."

var streams70 = Streams{
	CountsRereads: true,

	ErrSequenceUsedUp:      "ERR Elements are too large to be stored",
	ErrReadUnbalanced:      errReadUnbalanced70,
	ErrReadGroupUnbalanced: errReadUnbalanced70,
	ErrReadGroupNewest:     "ERR Invalid stream ID specified as stream command argument",
	ErrReadClaim:           "ERR syntax error",
}

var streams86 = Streams{
	ActiveTimes: true, ShowsProducers: true, LagOverGaps: true, LimitsEntriesRead: true, RerunsBlocked: true,

	ErrSequenceUsedUp:      "ERR The ID specified in XADD is equal or smaller than the target stream top item",
	ErrSetIDBelowDeleted:   "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id",
	ErrReadUnbalanced:      "ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified.",
	ErrReadGroupUnbalanced: "ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be specified.",
	ErrReadGroupNewest: "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer " +
		"by specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set.",
	ErrReadClaim: "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.",
}
