package lua

import (
	"fmt"
	"strings"
)

// repeat and ident are short names for building the sources of scripts.
func repeat(text string, n int) string { return strings.Repeat(text, n) }
func ident(n int) string               { return strings.Repeat("x", n) }

// names returns a list of n variable names.
func names(n int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprintf("v%d", i)
	}
	return strings.Join(list, ", ")
}

// replyOfSize replies to the commands list n, map n and text n with n numbers, n pairs of numbers or n bytes, and
// to others with OK.
func replyOfSize(args [][]byte, out CommandReply) {
	n := 0
	if len(args) > 1 {
		_, _ = fmt.Sscan(string(args[1]), &n)
	}
	switch string(args[0]) {
	case "list":
		out.Array(n)
		for i := range n {
			out.Int(int64(i))
		}
	case "text":
		out.Bulk(make([]byte, n))
	case "map":
		out.Map(n)
		for i := range n {
			out.Int(int64(i))
			out.Int(int64(i))
		}
	default:
		out.Status("OK")
	}
}
