package server

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestOutOfMemory sends the same commands to redraft and redis-server, while their memory is full and while it is not, and
// compares the replies. A follower does not know whether the leader's memory is full, so it queues commands that Redis refuses.
// The leader then refuses the whole transaction.
func TestOutOfMemory(t *testing.T) {
	t.Parallel()
	theirs := redistest.StartTCP(t)
	lines, err := os.ReadFile("testdata/memory.txt") // each line begins with the number of its connection
	if err != nil {
		t.Fatal(err)
	}
	for _, follows := range []bool{false, true} {
		leader := start(t)
		n := leader
		if follows {
			n = leader.follower()
		}
		var us, them [2]*client
		for i := range us {
			us[i] = n.dial()
			them[i] = dialAddr(t, theirs)
		}
		them[0].do("FLUSHALL")
		began := time.Now()
		queueing, refused := false, false
		for line := range strings.SplitSeq(strings.TrimSpace(string(lines)), "\n") {
			who, line := line[0]-'0', line[2:]
			got, want := us[who].do(line), them[who].do(line)
			switch {
			case line == "OBJECT IDLETIME k" && isIdleSince(got, began) && isIdleSince(want, began):
				continue // the seconds of the two servers begin at different times
			case strings.HasSuffix(want, ", noeviction"):
				want += ", volatile-lrm, allkeys-lrm" // Redis 7.0 lacks these policies
			case line == "MULTI":
				queueing, refused = true, false
			case line == "EXEC" || line == "DISCARD":
				queueing = false
			case who == 0 && queueing && follows && want == "-"+errs.OOM:
				refused = true
				want = "+QUEUED"
			}
			if follows && refused && line == "EXEC" {
				continue // here the reply depends on the queued commands
			}
			if got != want {
				t.Errorf("follower %v, connection %d, %s: got %s, want %s", follows, who, line, got, want)
			}
		}
	}
}

// isIdleSince reports whether a reply can be the idle time of a key that was used after a time.
func isIdleSince(reply string, used time.Time) bool {
	digits, isInteger := strings.CutPrefix(reply, ":")
	seconds, err := strconv.ParseUint(digits, 10, 64)
	return isInteger && err == nil && float64(seconds) <= time.Since(used).Seconds()+1
}
