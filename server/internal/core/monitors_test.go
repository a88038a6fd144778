package core

import (
	"strings"
	"testing"
	"time"
)

func TestMonitorAddressStaysOneLine(t *testing.T) {
	t.Parallel()
	if line := appendMonitorLine(nil, time.Now(), 0, "unix:/a\r\n+b", nil); strings.Count(string(line), "\n") != 1 {
		t.Errorf("MONITOR shows %q", line)
	}
}
