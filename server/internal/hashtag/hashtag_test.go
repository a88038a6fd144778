package hashtag

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
)

func TestTags(t *testing.T) {
	var tags Tags
	for slot := range command.Slots {
		if got := command.Slot([]byte("0-" + tags.Of(slot) + "-0")); int(got) != slot {
			t.Fatalf("the tag %s of slot %d has slot %d", tags.Of(slot), slot, got)
		}
	}
}
