package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp"
)

// TestNoReplyAfterDroppedReplies: replies that exceed the output limit are dropped, and the client is disconnected. It must not
// receive any later reply, because it would take it for the reply to an earlier command.
func TestNoReplyAfterDroppedReplies(t *testing.T) {
	t.Parallel()
	for name, lines := range map[string][]string{
		"reads":  {"mget" + strings.Repeat(" k", 60), "get small"},
		"writes": {"getex k persist", "ping"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				wrong := 0
				for range 5 {
					n := start(t, "client-output-buffer-limit", "normal 2mb 0 0")
					c := n.dial()
					c.expect("set k "+strings.Repeat("x", 100_000), "+OK")
					c.expect("set small wrong", "+OK")
					if name == "writes" {
						all := []string{}
						for range 60 {
							all = append(all, lines[0])
						}
						c.send(append(all, lines[1])...)
					} else {
						c.send(lines...)
					}
					_ = c.conn.SetReadDeadline(time.Now().Add(5 * time.Second))
					b, _ := io.ReadAll(c.in)
					if len(b) > 0 {
						wrong++
						if wrong == 1 {
							t.Logf("the first client received %.40q", b)
						}
					}
				}
				if wrong > 0 {
					t.Errorf("%d of 5 clients received data after the dropped replies", wrong)
				}
			})
		})
	}
}

// TestSilentSubscriberLosesNothing: a subscriber that has turned replies off must either receive all messages, or be
// disconnected.
func TestSilentSubscriberLosesNothing(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "client-output-buffer-limit", "pubsub 1mb 0 0")
		c := n.dial()
		c.do("hello 3")
		c.expect("subscribe ch", ">[subscribe ch :1]")
		c.send("client reply off")
		time.Sleep(50 * time.Millisecond)
		n.delayLog(400 * time.Millisecond)
		publish := func(mark byte, size int) (received bool) {
			var out resp.Writer
			item := logitem.Append(nil, 0, [][]byte{[]byte("publish"), []byte("ch"), bytes.Repeat([]byte{mark}, size)})
			_, err := n.cluster.Member.Propose(t.Context(), 0, [][]byte{item}, []any{&out}) // without the delay
			if err != nil {
				t.Fatal(err)
			}
			return string(out.Buf) != ":0\r\n"
		}
		c.send("set a 1", "get a", "set b 1", "get b")
		time.Sleep(200 * time.Millisecond)
		publish('1', 600_000)
		time.Sleep(400 * time.Millisecond)
		publish('2', 600_000)
		time.Sleep(600 * time.Millisecond)
		n.delayLog(0)
		if !publish('3', 10) {
			return // the client was disconnected
		}
		for _, mark := range "123" {
			got, err := readReply(c.in)
			if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
				return // the client was being disconnected
			} else if err != nil {
				t.Fatal(err)
			}
			if got[len(got)-2] != byte(mark) {
				t.Fatalf("want message %c, but got message %c: %.40s", mark, got[len(got)-2], got)
			}
		}
	})
}

// TestChangedRulesDoNotDelayEntries: after a change of ACL rules, a session compares its many subscriptions with them. Entries
// must not wait until it has finished.
func TestChangedRulesDoNotDelayEntries(t *testing.T) {
	t.Parallel()
	redistest.SkipUnlessTimed(t)
	n := start(t)
	admin, c := n.dial(), n.dial()
	admin.expect("acl setuser u on nopass allchannels +@all allkeys", "+OK")
	c.expect("auth u x", "+OK")
	words := []string{"subscribe"}
	for i := range 400_000 {
		words = append(words, fmt.Sprint("c", i))
	}
	words = append(words, strings.Repeat("a", 120_000))
	go func() {
		_, _ = c.conn.Write([]byte(request(words...)))
		_, _ = io.Copy(io.Discard, c.in)
	}()
	redistest.Eventually(t, "the first subscriptions", func() bool { return admin.infoNumber("stats", "pubsub_channels") > 1000 })
	admin.expect("acl setuser u resetchannels &c* &*"+strings.Repeat("a", 60_000)+"b", "+OK")
	redistest.Eventually(t, "all subscriptions", func() bool { return admin.infoNumber("stats", "pubsub_channels") > 400_000 })
	time.Sleep(100 * time.Millisecond)
	began := time.Now()
	admin.expect("acl setuser u &x", "+OK")
	admin.expect("acl setuser u resetchannels &c*", "+OK")
	if d := time.Since(began); redistest.TooSlow(d, 6*time.Second) {
		t.Errorf("two changes of ACL rules took %v, want at most 6s", d)
	}
}
