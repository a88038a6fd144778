//go:build !linux || portable

package lease

import "testing"

func TestPortableClockIsNotTrusted(t *testing.T) {
	if CountsSleep() {
		t.Error("leases would rely on a clock that may stand still")
	}
}
