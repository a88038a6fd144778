package errs

import (
	"fmt"
	"strconv"
)

// Errors of FT.CURSOR. The first two are the same as in RediSearch.
const (
	CursorID       = "Bad cursor ID"
	NoCursor       = "Cursor does not exist"
	CursorProtocol = "ERR The cursor was opened with another version of the protocol"
	CursorRights   = "NOPERM The user has lost permissions since the cursor was opened"
	CursorsFull    = "ERR This node has no room for the cursor: it keeps 10,000 of them, with 256 MB of rows"
)

// CursorArgument is RediSearch's error for an unknown option of FT.CURSOR READ.
func CursorArgument(arg []byte) string { return fmt.Sprintf("Unknown argument `%.128s`", arg) }

// CursorCount is RediSearch's error for an invalid COUNT of FT.CURSOR READ.
func CursorCount(arg []byte) string { return fmt.Sprintf("Bad value for COUNT: `%.128s`", arg) }

// CursorsOfIndex is RediSearch's error for a cursor that would exceed search-index-cursor-limit.
func CursorsOfIndex(limit int) string {
	return "INDEX_CURSOR_LIMIT of " + strconv.Itoa(limit) + " has been reached for an index"
}

// CursorNotFound is the error of FT.CURSOR READ for a cursor that no longer exists, or belongs to another node or user.
func CursorNotFound(id int64) string { return "Cursor not found, id: " + strconv.FormatInt(id, 10) }
