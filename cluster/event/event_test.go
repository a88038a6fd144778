package event

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// TestJournal: the journal has the last 100 events and no other lines, whatever the level of the log is.
func TestJournal(t *testing.T) {
	var out bytes.Buffer
	var j Journal
	log := j.Watch(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelWarn}))).With("group", 1)
	for i := range 149 {
		log.Info(fmt.Sprint("election ", i), Election.Attr())
		log.Info("no event")
	}
	log.Warn("a loss", "file", "x", Recovery.Attr())
	var got []string
	j.Each(func(number uint64, _ time.Time, kind, text string) {
		got = append(got, fmt.Sprint(number, "/", kind, "/", text))
	})
	if len(got) != 100 || got[0] != "50/election/election 50" || got[99] != "149/recovery/a loss" {
		t.Errorf("the journal has %q", got)
	}
	if text := out.String(); strings.Count(text, "\n") != 1 || !strings.HasSuffix(text, "group=1 file=x event=recovery\n") {
		t.Errorf("the log has %q", text)
	}
}

func TestFlushesDisplaceOnlyFlushes(t *testing.T) {
	var j Journal
	log := j.Watch(slog.New(slog.DiscardHandler))
	log.Info("an election", Election.Attr())
	for i := range 2 * maxEvents {
		log.Info(fmt.Sprint(i), Flush.Attr())
	}
	var got []string
	j.Each(func(_ uint64, _ time.Time, _, text string) { got = append(got, text) })
	if len(got) != 1+maxFlushEvents || got[0] != "an election" || got[maxFlushEvents] != "199" {
		t.Errorf("the journal has %q", got)
	}
}
