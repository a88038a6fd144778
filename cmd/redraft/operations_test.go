package main

import (
	"os"
	"testing"
)

// operationsOnly skips a test unless `make test-operations` runs it. Such tests use the programs of operators and applications, and
// take longer than the others.
func operationsOnly(t *testing.T) {
	t.Helper()
	if os.Getenv("REDRAFT_OPERATIONS") != "1" {
		t.Skip("`make test-operations` runs this test")
	}
}
