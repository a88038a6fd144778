package server

import (
	"errors"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/config"
)

func TestElectionLimit(t *testing.T) {
	t.Parallel()
	for profile, want := range map[string]time.Duration{"lan": 1500 * time.Millisecond, "wan": 4500 * time.Millisecond} {
		c := config.New()
		if err := errors.Join(c.Set("profile", profile), c.AdjustTimeouts()); err != nil {
			t.Fatal(err)
		}
		if got := electionLimit(c); got != want {
			t.Errorf("profile %s: got %v, want %v", profile, got, want)
		}
	}
}
