package backup

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// The log follows the number of nodes that are ready, and repeats itself only rarely.
func TestRefillNotices(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, partsDir), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, partsDir, planFile), []byte(`{"groups": 4}`), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		targets := func() []int {
			if time.Since(began) < 6*time.Second {
				return nil
			}
			return []int{2, 3, 4}
		}
		var log strings.Builder
		refill := Refill{DataDir: dir, Map: clustermap.Restoring, Targets: targets, Log: slog.New(slog.NewTextHandler(&log, nil))}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := refill.Run(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("Run has returned %v", err)
		}

		var got []string
		for _, match := range regexp.MustCompile(`:(\d\d)\.\d+.* reason="(\d) of 4`).FindAllStringSubmatch(log.String(), -1) {
			got = append(got, match[2]+" after "+match[1]+" s")
		}
		if want := []string{"0 after 05 s", "3 after 10 s", "3 after 40 s"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q:\n%s", got, want, &log)
		}
	})
}
