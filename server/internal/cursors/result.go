package cursors

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/resp"
)

// A result is an encoded reply to FT.AGGREGATE, split into its rows and the bytes before and after them. In RESP2 the reply is an array of
// a count and the rows. In RESP3 it is a map, in which the rows are the array "results".
type result struct {
	before, rows, after []byte // none of them includes the header of the array that holds the rows
	left                int    // number of rows
}

func parseResult(reply []byte) result {
	at := output.ReplyHead(reply)
	if output.IsArray(reply) {
		rows := at + resp.ReplyLen(reply[at:])
		return result{before: reply[at:rows], rows: reply[rows:], left: arrayLen(reply) - 1}
	}
	for {
		value := at + resp.ReplyLen(reply[at:])
		end := value + resp.ReplyLen(reply[value:])
		if name := reply[at:value]; string(name) == "+results\r\n" || bytes.HasSuffix(name, []byte("\nresults\r\n")) {
			array := reply[value:end]
			return result{before: reply[:value], rows: array[output.ReplyHead(array):], after: reply[end:], left: arrayLen(array)}
		}
		at = end
		if at == len(reply) {
			panic("cursors: a reply to FT.AGGREGATE has no results")
		}
	}
}

func arrayLen(array []byte) int {
	n, _ := strconv.Atoi(output.FirstLine(array[:output.ReplyHead(array)]))
	return n
}

// cut removes up to count rows from the beginning, and returns them.
func (r *result) cut(count int) (page result) {
	page, size := *r, 0
	page.left = min(count, r.left)
	for range page.left {
		size += resp.ReplyLen(r.rows[size:])
	}
	page.rows = r.rows[:size]
	r.rows = r.rows[size:]
	r.left -= page.left
	return page
}

// withoutTotal returns r with 0 as its number of rows. That is what Redis reports on the empty page that ends a cursor.
func (r result) withoutTotal() result {
	const name = "total_results\r\n"
	before, rest, isMap := bytes.Cut(r.after, []byte(name))
	if isMap {
		r.after = slices.Concat(before, []byte(name+":0\r\n"), rest[resp.ReplyLen(rest):])
	} else if r.before[0] == ':' {
		r.before = []byte(":0\r\n")
	}
	return r
}

// write writes the result as a page, followed by the cursor ID for the next page, which is 0 after the last page.
func (r *result) write(out *output.Buffer, next int64) {
	out.Array(2)
	if out.RESP3() {
		out.WriteRaw(r.before)
		out.Array(r.left)
	} else {
		out.Array(1 + r.left)
		out.WriteRaw(r.before)
	}
	out.WriteRaw(r.rows)
	out.WriteRaw(r.after)
	out.Int(next)
}
