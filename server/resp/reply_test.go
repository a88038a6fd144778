package resp

import "testing"

func TestReplyLen(t *testing.T) {
	t.Parallel()
	for _, r := range []string{"+OK\r\n", "-ERR x\r\n", ":1\r\n", "$3\r\na\r\n\r\n", "$-1\r\n", "*-1\r\n", "*0\r\n", "_\r\n",
		"*2\r\n$1\r\na\r\n*1\r\n:1\r\n", "%1\r\n+a\r\n~2\r\n#t\r\n,1.5\r\n", "=7\r\ntxt:a\r\n\r\n", ">1\r\n(123\r\n",
		"|1\r\n+a\r\n:1\r\n+value\r\n", "*2\r\n|1\r\n+a\r\n:1\r\n+value\r\n:2\r\n"} {
		if n := ReplyLen([]byte(r + "+next\r\n")); n != len(r) {
			t.Errorf("ReplyLen(%q) = %d, want %d", r, n, len(r))
		}
	}
	if n := CountErrors([]byte("+OK\r\n-ERR a\r\n*1\r\n-ERR b\r\n-X\r\n")); n != 2 {
		t.Errorf("CountErrors returned %d, want 2", n)
	}
}
