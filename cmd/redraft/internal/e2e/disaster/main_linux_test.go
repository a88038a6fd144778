package disaster

import (
	"os"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestMain isolates the tests if their S3 clients use real sockets.
func TestMain(m *testing.M) {
	if os.Getenv("REDRAFT_PROCESSES") != "1" {
		os.Exit(m.Run())
	}
	harness.RunIsolated(m)
}
