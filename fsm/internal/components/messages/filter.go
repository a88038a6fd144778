package messages

import (
	"errors"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

// The letters of notify-keyspace-events.
const (
	eventLetters  = "g$lshzxetd" + "noc"  // classes of events, in the order of CONFIG GET
	allEvents     = len(eventLetters) - 3 // A stands for this many letters at the start of eventLetters
	targetLetters = "KEm"                 // the channels, and key misses; CONFIG GET shows them after the classes, or right after A
)

var errEventLetter = errors.New("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")

// EventFilter is the value of notify-keyspace-events: which events are published, and where.
type EventFilter struct {
	Classes string // letters of classes
	ByKey   bool   // publish to __keyspace@<db>__:<key>
	ByEvent bool   // publish to __keyevent@<db>__:<event>
}

// ParseEvents reads notify-keyspace-events.
func ParseEvents(value string) (f EventFilter, err error) {
	for _, c := range value {
		switch {
		case c == 'A':
			f.Classes += eventLetters[:allEvents]
		case c == 'K':
			f.ByKey = true
		case c == 'E':
			f.ByEvent = true
		case strings.ContainsRune(eventLetters+targetLetters, c):
			f.Classes += string(c)
		default:
			return f, errEventLetter
		}
	}
	return f, nil
}

// Has reports whether events of a class are published.
func (f EventFilter) Has(class call.EventClass) bool {
	return strings.IndexByte(f.Classes, byte(class)) >= 0
}

// String returns the filter as CONFIG GET shows it.
func (f EventFilter) String() string {
	text, rest := "", ""
	for _, c := range eventLetters {
		if strings.ContainsRune(f.Classes, c) {
			text += string(c)
		}
	}
	if after, all := strings.CutPrefix(text, eventLetters[:allEvents]); all {
		text, rest = "A", after
	}
	if f.ByKey {
		text += "K"
	}
	if f.ByEvent {
		text += "E"
	}
	if f.Has(call.EventMiss) {
		text += "m"
	}
	return text + rest
}

// checkEvents returns the canonical form of a value of notify-keyspace-events.
func checkEvents(value string) (string, error) {
	f, err := ParseEvents(value)
	return f.String(), err
}

// checkEarlierEvents is used instead of checkEvents below call.LevelRedis8. It rejects the letters that this level adds.
func checkEarlierEvents(value string) (string, error) {
	if strings.ContainsAny(value, string(call.EventOverwritten)+string(call.EventTypeChanged)) {
		return "", errEventLetter
	}
	return checkEvents(value)
}
