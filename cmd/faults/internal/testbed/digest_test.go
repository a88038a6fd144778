package testbed

import (
	"strings"
	"testing"
)

func TestCompareDigests(t *testing.T) {
	t.Parallel()
	const (
		older   = "# Raft\r\nraft_digest_index:7\r\nraft_digest:DATA\r\nraft_digest_group1:index=7,digest=DATA\r\n"
		current = older + "raft_state_digest:STATE\r\nraft_state_digest_group1:index=7,digest=STATE\r\n"
	)
	for group := range 2 {
		for info, agrees := range map[string]bool{
			current: true, older: true, strings.ReplaceAll(current, "STATE", "x"): false, strings.ReplaceAll(older, "DATA", "x"): false,
		} {
			copies := []Digests{ParseDigests("a", older, group), ParseDigests("b", current, group), ParseDigests("c", info, group)}
			err := CompareDigests(group, copies)
			if (err == nil) != agrees || copies[2].Index != "7" {
				t.Errorf("group %d, %+v: got %v", group, copies, err)
			}
		}
	}
}
