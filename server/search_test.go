package server

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestCursorFollowsRights: a user can read a cursor only while it may still run the query.
func TestCursorFollowsRights(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		const create = "acl setuser u reset on nopass +@all ~doc:*"
		n := start(t)
		admin := n.dial()
		admin.expect("ft.create i prefix 1 doc: schema t text", "+OK")
		admin.expect("hset doc:1 t secret", ":1")
		admin.expect("hset doc:2 t secret", ":1")
		asUser := func(line string) string {
			c := n.dial()
			c.expect("auth u x", "+OK")
			return c.do(line)
		}
		for changes, want := range map[string]string{
			"acl setuser u ~more:* -set >x":    "secret",
			"acl setuser u resetkeys %R~*":     "secret",
			"acl setuser u resetkeys ~other:*": "NOPERM",
			"acl setuser u resetkeys %W~doc:*": "NOPERM",
			"acl setuser u -ft.aggregate":      "NOPERM",
			"acl deluser u;" + create:          "Cursor not found",
		} {
			admin.expect(create, "+OK")
			numbers := regexp.MustCompile(`\d+`).FindAllString(asUser("ft.aggregate i * load 1 t withcursor count 1"), -1)
			for line := range strings.SplitSeq(changes, ";") {
				admin.do(line)
			}
			if got := asUser("ft.cursor read i " + numbers[len(numbers)-1]); !strings.Contains(got, want) {
				t.Errorf("after %s: got %s, want %s", changes, got, want)
			}
		}
	})
}

// TestEndlessReadsLeaveRoom: of six reads that never end, one gets an error instead of waiting forever. It runs in real time, because
// simulated time stands still while a goroutine is busy.
func TestEndlessReadsLeaveRoom(t *testing.T) {
	t.Parallel()
	n := start(t)
	admin := n.dial()
	admin.expect("json.set d $ "+strings.Repeat("[", 100)+strings.Repeat("]", 100), "+OK")
	admin.expect("config set request-timeout 200", "+OK")
	for range 6 {
		n.dial().send("json.get d $" + strings.Repeat("..*", 10) + ".none")
	}
	admin.repeatUntil("info errorstats", "errorstat_ERR")
}

// TestStalledIndexLetsOthersBuild: an index that has no room for a key does not slow down other builds, and resumes when there is room.
func TestStalledIndexLetsOthersBuild(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t)
		cluster := &limitedCluster{testCluster: n.cluster}
		n.srv.Attach(cluster)
		n.srv.Ready()
		c := n.dial()
		for i := range 40 {
			c.expect(fmt.Sprint("hset doc:", i, " t ", strings.Repeat("word,", 5000)), ":1")
		}
		var words []byte
		for i := range 10_000 {
			words = fmt.Append(words, i, ",")
		}
		c.expect("hset large t "+string(words), ":1")
		cluster.limit.Store(n.cluster.m.Used() + 1<<19)
		time.Sleep(time.Second)
		c.expect("ft.create stalled prefix 1 large schema t text t as tags tag", "+OK")
		c.expect("ft.create other prefix 1 doc: schema t text", "+OK")
		time.Sleep(2 * time.Second)
		if got := c.do("ft.search other word nocontent"); !strings.Contains(got, "doc:") || !n.cluster.m.BuildsIndexes() {
			t.Errorf("got %s, and building is %t", got, n.cluster.m.BuildsIndexes())
		}
		cluster.limit.Store(0)
		c.repeatUntil("ft.search stalled 7 nocontent", "large")
	})
}
