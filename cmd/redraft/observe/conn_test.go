package observe

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
)

// scripted returns a connection to a server that answers each command with the bytes that answer returns for its words.
func scripted(t *testing.T, answer func(command string) string) net.Conn {
	near, far := net.Pipe()
	t.Cleanup(func() { _ = far.Close() })
	go func() {
		server := &Conn{in: bufio.NewReader(far), budget: replyBytes}
		for {
			words, err := server.read(itemBytes, 0)
			if err != nil {
				return
			}
			_, _ = io.WriteString(far, answer(joined(words.list)))
		}
	}()
	return near
}

// openScripted opens a Conn to a server with fixed replies. It answers other commands with OK.
func openScripted(t *testing.T, replies map[string]string) *Conn {
	t.Helper()
	c, err := Open(t.Context(), scripted(t, func(command string) string {
		for prefix, reply := range replies {
			if strings.HasPrefix(command, prefix) {
				return reply
			}
		}
		return "+OK\r\n"
	}), "test", Login{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

func TestLongStringsAreCut(t *testing.T) {
	t.Parallel()
	c := openScripted(t, map[string]string{"LONG": "*2\r\n" + bulk(strings.Repeat("x", 2*replyBytes)) + bulk("next")})
	reply, err := c.do(3, "LONG")
	if got := joined(reply.list); err != nil || got != "xxx… (16 MiB) nex… (4 B)" {
		t.Errorf("got %q, %v", got, err)
	}
}

// TestLongLines: FT.INFO has names of any length in simple strings, and the error for a query may quote it.
func TestLongLines(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 3*keyBytes)
	c := openScripted(t, map[string]string{"STATUS": "+" + long + "\r\n", "ERROR": "-" + long + "\r\n"})
	if reply, err := c.do(itemBytes, "STATUS"); err != nil || reply.text != long {
		t.Errorf("got %d bytes, %v", len(reply.text), err)
	}
	if _, err := c.do(itemBytes, "ERROR"); !Refused(err) {
		t.Errorf("got %.80v, want a refusal", err)
	}
}

func TestBadReplies(t *testing.T) {
	t.Parallel()
	for reply, want := range map[string]error{
		"HTTP/1.1 400 Bad Request\r\n": errProtocol,
		"\r\n":                         errProtocol,
		strings.Repeat("*1\r\n", 20):   errProtocol,
		"*99999999999\r\n" + strings.Repeat(":1\r\n", replyBytes/valueCost): errTooLarge,
		"+" + strings.Repeat("x", 2*replyBytes):                             errTooLarge,
	} {
		if _, err := openScripted(t, map[string]string{"BAD": reply}).do(itemBytes, "BAD"); !errors.Is(err, want) {
			t.Errorf("reply %.30q: got %v, want %v", reply, err, want)
		}
	}
}

func TestNoReply(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		if _, err := browse(openScripted(t, map[string]string{"SCAN": ""}), Query{}); !errors.Is(err, errTimeout) {
			t.Errorf("got %v, want %v", err, errTimeout)
		}
	})
}

// TestSearchEndsWithItsContext: a search in an endless database must stop when nobody waits for it.
func TestSearchEndsWithItsContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	scans := 0
	c, _ := Open(ctx, scripted(t, func(command string) string {
		if !strings.HasPrefix(command, "SCAN") {
			return ":100\r\n"
		}
		scans++
		if scans == 3 {
			cancel()
		}
		return "*2\r\n" + bulk("17") + "*1\r\n" + bulk("key")
	}), "test", Login{})
	if table, err := bigKeys(c, Query{}); err == nil {
		t.Errorf("the search went on until its time was over: %s", table.Note)
	}
}

func TestPrintable(t *testing.T) {
	t.Parallel()
	for s, want := range map[string]string{
		"plain ü 日本 \"<>":  "plain ü 日本 \"<>",
		"a\x00\r\n\x1b[2J": `a\x00\r\n\x1b[2J`,
		"\xff\xc3":         `\xff\xc3`,
		`\xff`:             `\\xff`,
		"\u202e\u009b":     `\u202e\u009b`,
	} {
		if got := Printable(s); got != want {
			t.Errorf("Printable(%q) = %s, want %s", s, got, want)
		}
	}
}
