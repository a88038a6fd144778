package messages_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, messages.Component(), func(l *componenttest.Log) {
		messages.Of(l.Machine()).Deliver(func(messages.Publication) (receivers int) { return 0 })
		l.Set("notify-keyspace-events", "KEA")
		l.Do("SET key value")
		l.Do("PUBLISH channel message")
		l.Do("SPUBLISH channel message")
		census := messages.Census{Replaces: true}
		census.AddChannel("channel", false, 2)
		census.AddPattern("c*", 3)
		l.Apply(census.Item())
		l.Apply(messages.PassOn(messages.Publication{Channel: []byte("channel"), Message: []byte("message"), From: 1, Index: 7}))
	})
}
