package errs

import "testing"

// TestReasonKeepsClass: a pipeline must be guarded against retries even if the error says why the node cannot join.
func TestReasonKeepsClass(t *testing.T) {
	for _, text := range []string{Loading, NotJoined} {
		if long := ParseFailure(text + " (a reason)"); !long.InvitesRetry() || long.IsUnavailable() != Failure(text).IsUnavailable() {
			t.Errorf("%q is not treated like the error without a reason", long)
		}
	}
}
