package ownership

import (
	"slices"
	"strconv"
	"strings"
)

// An Answer is the result of a step.
type Answer uint8

// The answers. The numbers of Pending, Taken and Refused are stored in snapshots.
const (
	Invalid  Answer = iota // the step is damaged, or meant for another group
	Pending                // an arrival is not decided yet, or some keys have yet to be dropped
	Taken                  // the target has taken the slots
	Refused                // the step is not possible
	OK                     // the step is done, by this call or an earlier one
	Busy                   // the step is not possible yet; retry it later
	Outdated               // the attempt has ended, or a newer one has begun
)

func answerNames() []string {
	return []string{"INVALID", "PENDING", "TAKEN", "REFUSED", "OK", "BUSY", "OUTDATED"}
}

// String returns the name of the answer in upper case.
func (a Answer) String() string { return answerNames()[a] }

// Status returns the answer as the status reply to a step's log item. For Taken, the reply includes the index of the entry that took the
// slots.
func (a Answer) Status(index uint64) string {
	if a == Taken {
		return a.String() + " " + strconv.FormatUint(index, 10)
	}
	return a.String()
}

// ParseStatus reads what Status returned. For any other text the answer is Invalid.
func ParseStatus(status string) (a Answer, index uint64) {
	name, number, _ := strings.Cut(status, " ")
	a = Answer(max(0, slices.Index(answerNames(), name)))
	if a != Taken {
		return a, 0
	}
	index, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return Invalid, 0
	}
	return a, index
}
