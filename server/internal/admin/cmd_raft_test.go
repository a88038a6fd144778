package admin

import (
	"testing"

	"github.com/redraftdb/redraft/server/internal/core"
)

// TestMemberLag: the age of a member's last answer must not count as lag, unless the member is down.
func TestMemberLag(t *testing.T) {
	t.Parallel()
	members := []core.Member{
		{ID: "this node", Known: true, Applied: 5000},
		{ID: "leader, asked 900 entries ago", Known: true, Applied: 4103, Ahead: 3},
		{ID: "slow", Known: true, Applied: 4060, Ahead: -40},
		{ID: "down", Known: true, Applied: 1000, Ahead: 77, Down: true},
		{ID: "never heard"},
	}
	for i, want := range []int64{3, 0, 43, 4000, -1} {
		if got := lagOf(members[i], members); got != want {
			t.Errorf("%s: got a lag of %d, want %d", members[i].ID, got, want)
		}
	}
}
