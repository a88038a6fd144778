package admin

import (
	"strings"
	"testing"
)

func TestDrawSea(t *testing.T) {
	t.Parallel()
	if a, b := drawSea(64, 10, 3, 7, 0.5), drawSea(64, 10, 3, 5, 0.5); a == b || !strings.Contains(a, "(=)(=)(=)") {
		t.Errorf("the pictures are equal, or lack a raft of three logs:\n%s\n%s", a, b)
	}
}
