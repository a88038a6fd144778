package pubsub

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Observer returns a function that turns keyspace events into messages, or nil if filter selects no events. For each selected event, the
// function calls publish with the messages, unless hasSubscribers returns false.
func Observer(filter fsm.EventFilter, hasSubscribers func() bool, publish func(fsm.Publication)) fsm.Observer {
	if filter.Classes == "" || (!filter.ByKey && !filter.ByEvent) {
		return nil
	}
	return func(class fsm.EventClass, event string, db int, key []byte) {
		if !filter.Has(class) || !hasSubscribers() {
			return
		}
		name := []byte(event)
		if filter.ByKey {
			publish(fsm.Publication{Event: true, Channel: eventChannel("__keyspace@", db, key), Message: name})
		}
		if filter.ByEvent {
			publish(fsm.Publication{Event: true, Channel: eventChannel("__keyevent@", db, name), Message: key})
		}
	}
}

// eventChannel returns the name of a channel such as __keyspace@0__:key.
func eventChannel(prefix string, db int, name []byte) []byte {
	channel := append(make([]byte, 0, len(prefix)+len(name)+8), prefix...)
	channel = strconv.AppendInt(channel, int64(db), 10)
	channel = append(channel, "__:"...)
	return bigcopy.Append(channel, name)
}
