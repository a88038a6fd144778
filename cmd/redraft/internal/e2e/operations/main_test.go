//go:build linux

package operations

import (
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestMain isolates the tests, because they run commands from the manual.
func TestMain(m *testing.M) { harness.RunIsolated(m, harness.Version01()) }
