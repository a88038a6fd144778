// Package limits tries each row of docs/limits.md just within its limit and just beyond it, with caps on the nodes' memory and time.
//
// If a limit can be set with a parameter, the test lowers it, except in a run like that of `make test-timed`. The real limits need 15 GB of
// memory:
//
//	REDRAFT_NIGHTLY=1 REDRAFT_PROCESSES=1 go test -v -timeout 30m ./cmd/redraft/internal/e2e/limits
//
// TestContainer runs a node in a cgroup with a real memory limit, under loads that once exceeded it. It needs the right to create a cgroup:
//
//	REDRAFT_NIGHTLY=1 go test -v -run TestContainer ./cmd/redraft/internal/e2e/limits
package limits
