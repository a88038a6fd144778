package feed

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestFeedLeavesRoomForTheLog: RENAME is accepted on a disk that is nearly full, and records the whole value.
func TestFeedLeavesRoomForTheLog(t *testing.T) { harness.AlwaysSimulated(t, testLeavesRoom) }

func testLeavesRoom(t *harness.T) {
	harness.SkipIfShort(t)
	p := t.NewNode("node1", "--changes-keep-bytes", "10gb", "--max-log-bytes", "16mb")
	harness.SmallDisk(t, p, 64)
	p.Start().Ready().MustAll("SETRANGE a 4000000 x")
	time.Sleep(2 * time.Second) // by then, the node has looked at its disk
	for range 15 {
		p.MustAll("RENAME a b", "RENAME b a")
	}
	time.Sleep(2 * time.Second)
	p.MustAll("CONFIG SET changes-keep-bytes 1mb", "DEL a")
	p.MustEventually("SET", "a", "1")
}
