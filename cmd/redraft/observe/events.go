package observe

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// An event is a line of INFO events. Its strings are printable.
type event struct {
	number     int64
	at         time.Time
	kind, text string
}

// parseEvents returns the events in a reply to INFO, the oldest first.
func parseEvents(info string) (events []event) {
	for line := range strings.SplitSeq(info, "\r\n") {
		name, line, _ := strings.Cut(line, ":")
		digits, isEvent := strings.CutPrefix(name, "event")
		if head, text, ok := strings.Cut(line, ",text="); ok && isEvent {
			f := pairs(head, ",", "=")
			events = append(events, event{number(digits), time.UnixMilli(number(f["time"])), Printable(f["kind"]), Printable(overview.Unescape(text))})
		}
	}
	return events
}

// elections returns the events that report an election. It leaves out the first leader that the node found in each group, because that
// leader may have been elected long before.
func elections(events []event) (found []event) {
	leaderOf := regexp.MustCompile(`is the leader(.*?) in term`)
	isComplete := len(events) > 0 && events[0].number == 0
	seen := map[string]bool{} // by group
	for _, e := range events {
		match := leaderOf.FindStringSubmatch(e.text)
		if e.kind != "election" || match == nil {
			continue
		}
		if seen[match[1]] || !isComplete {
			found = append(found, e)
		}
		seen[match[1]] = true
	}
	return found
}

func (e event) tone() Tone {
	if e.kind == "outage" && strings.Contains(e.text, " is down") {
		return Bad
	}
	return map[string]Tone{"election": Accent, "membership": Good, "outage": Good, "recovery": Warning, "snapshot": Faint, "flush": Bad}[e.kind]
}

// undoQuery returns the query that explains how to undo the flush that an event reports. It returns nil for other events.
func (e event) undoQuery(entry *regexp.Regexp) *Query {
	if e.kind != "flush" || strings.HasPrefix(e.text, "this node ") { // the node has deleted undo files, or could not keep them
		return nil
	}
	match := entry.FindStringSubmatch(e.text)
	if match == nil { // the flush has an entry in each group, or its outcome is unknown
		return &Query{HasFlush: true}
	}
	return &Query{HasFlush: true, Flush: overview.EntryName(number(match[2]), number(match[1]))}
}

func recentEvents(c *Conn, q Query) (Table, error) {
	t, err := timeline(c, q)
	t.Title = "Recent events on this node"
	t.Rows = t.Rows[:min(len(t.Rows), recentRows)]
	return t, err
}

// timeline lists the lines of INFO events, the newest first.
func timeline(c *Conn, _ Query) (Table, error) {
	t := Table{Title: "Timeline", Columns: []Column{{"Time", Word}, {"Kind", Label}, {"Event", Prose}}}
	info, err := c.do(textBytes, "INFO", "events")
	if err != nil {
		return t, err
	}
	entry := regexp.MustCompile(` in entry (\d+)(?: of group (\d+))?(?:, at \S+)?$`)
	for _, e := range slices.Backward(parseEvents(info.text)) {
		t.Rows = append(t.Rows, Row{Cells: []Cell{{formatTime(e.at), Faint}, {e.kind, e.tone()}, plain(e.text)}, Opens: e.undoQuery(entry)})
	}
	if len(t.Rows) == 0 {
		t.Note = "This node has seen no events since it started."
	}
	return t, nil
}
