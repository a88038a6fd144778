package groups

import "testing"

func TestPassQueueLimit(t *testing.T) {
	t.Parallel()
	var q passQueue
	item := make([]byte, 1<<20)
	for range 33 {
		q.add(item)
	}
	if _, dropped := q.take(); dropped != 1 {
		t.Errorf("%d messages were dropped, want the last one", dropped)
	}
}
