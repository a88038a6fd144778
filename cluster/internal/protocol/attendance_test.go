package protocol

import (
	"fmt"
	"testing"
)

// TestAttendance: the shorter bodies of earlier versions must not be read as "all members are up".
func TestAttendance(t *testing.T) {
	const timeAndIndex = "\x00\x00\x01\x00\x00\x00\x00\x00" + "\x80\x01"
	body := (&Attendance{Down: []string{"a", "b"}}).Append([]byte(timeAndIndex))
	if string(body) != timeAndIndex+"\x03a b\x00" {
		t.Errorf("got the body %q", body)
	}
	if got := fmt.Sprint(DecodeAttendance(append(body, "a later field"...))); got != "&{[a b] []}" {
		t.Errorf("got %s", got)
	}
	for size := range body {
		if a := DecodeAttendance(body[:size]); a != nil {
			t.Errorf("got %v from the first %d bytes", a, size)
		}
	}
}
