package redistest

import (
	"os"
	"testing"
	"time"
)

// Only an idle machine can meet a limit on wall time. So these limits apply only with REDRAFT_NIGHTLY=1, and every test that has such a
// limit checks it with TooSlow. A timeout for an event that merely has to happen eventually is not such a limit, and neither is a limit on
// CPU time.

// TimeIsLimited reports whether the limits apply. REDRAFT_TIMED=0 lifts them, for when the long versions of tests run in parallel.
func TimeIsLimited() bool {
	return os.Getenv("REDRAFT_NIGHTLY") == "1" && os.Getenv("REDRAFT_TIMED") != "0"
}

// TooSlow reports whether a measured duration has reached its limit on wall time. It returns false unless TimeIsLimited returns true.
func TooSlow(took, limit time.Duration) bool { return took >= limit && TimeIsLimited() }

// SkipUnlessTimed skips the test unless TimeIsLimited returns true. It is for tests that check nothing but TooSlow.
func SkipUnlessTimed(t testing.TB) {
	t.Helper()
	if !TimeIsLimited() {
		t.Skip("skipped without REDRAFT_NIGHTLY=1: only an idle machine keeps its limit on wall time")
	}
}
