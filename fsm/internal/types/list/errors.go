package list

// Errors of commands on lists.
const (
	errIndex = "ERR index out of range"
	errRank  = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
		"or use negative to start from the end of the list"
	errCountNegative = "ERR COUNT can't be negative"
	errMaxLen        = "ERR MAXLEN can't be negative"
)
