package server

import (
	"strconv"

	"github.com/redraftdb/redraft/server/resp"
)

// This file reads the replies that a session gets from groups, before it combines them or passes them on.

// errorText returns the text of an error reply, and an empty string for other replies and for slotRefusal.
func errorText(reply []byte) string {
	if len(reply) < 3 || reply[0] != '-' || isRefusal(reply) {
		return ""
	}
	return string(lineIn(reply))
}

// errorIn is errorText, but it also returns an error text for slotRefusal and for a missing reply.
func errorIn(reply []byte) string {
	switch {
	case len(reply) < 3:
		return errUncertain
	case isRefusal(reply):
		return errSlotMoving
	}
	return errorText(reply)
}

// lineIn returns the first line of a reply, without the byte for its type.
func lineIn(reply []byte) []byte {
	if n := replyHead(reply); n >= 3 {
		return reply[1 : n-2]
	}
	return nil
}

// integerIn returns the number in a reply that is an integer.
func integerIn(reply []byte) int64 {
	n, _ := strconv.ParseInt(string(lineIn(reply)), 10, 64)
	return n
}

// bulkIn returns the bytes of a reply that is a bulk string. For other replies ok is false.
func bulkIn(reply []byte) (b []byte, ok bool) {
	if head := replyHead(reply); head > 0 && reply[0] == '$' && len(reply) >= head+2 {
		return reply[head : len(reply)-2], true
	}
	return nil, false
}

// elementsOf returns the elements of a reply that is an array, and nil for other replies.
func elementsOf(reply []byte) (elements [][]byte) {
	if len(reply) == 0 || reply[0] != '*' {
		return nil
	}
	for rest := reply[replyHead(reply):]; len(rest) > 0; {
		n := resp.ReplyLen(rest)
		if n <= 0 {
			return nil
		}
		elements, rest = append(elements, rest[:n]), rest[n:]
	}
	return elements
}
