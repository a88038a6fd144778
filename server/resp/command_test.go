package resp

import (
	"bytes"
	"slices"
	"testing"
)

func TestDecodeCommand(t *testing.T) {
	t.Parallel()
	want := [][]byte{[]byte("SET"), {}, []byte("a\r\nb")}
	b := AppendCommand(nil, want)
	if got := DecodeCommand(b); !slices.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("got %q, want %q", got, want)
	}
	damaged := []string{string(b) + "x", "*0\r\n", "*-1\r\n", "_\r\n", "PING\r\n", "*1\r\n$-12\r\n", "*1\r\n:1\r\n", "*1\r\n$1\r\nab\r\n",
		"*1\r\n$9223372036854775807\r\na\r\n", "*9223372036854775807\r\n$1\r\na\r\n"}
	for n := range b {
		damaged = append(damaged, string(b[:n]))
	}
	for _, text := range damaged {
		if got := DecodeCommand([]byte(text)); got != nil {
			t.Errorf("%q: got %q, want nil", text, got)
		}
	}
}
