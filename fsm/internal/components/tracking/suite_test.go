package tracking_test

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components/tracking"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, tracking.Component(), func(l *componenttest.Log) {
		tracking.Of(l.Machine()).Track(ignorer{})
		author := &logitem.Origin{Node: "a", Incarnation: 1, Session: 1}
		l.Apply(logitem.Header{Author: author}.Append(nil, componenttest.Words("SET key 1 EX 1")))
		get := logitem.Header{Tracked: true}.Append(nil, componenttest.Words("GET key"))
		l.Apply(transactions.Transaction(author, nil, [][]byte{get}))
		l.Wait(time.Second)
	})
}

// An ignorer is a Tracker that does nothing.
type ignorer struct{}

func (ignorer) Changed(*logitem.Origin, []byte)               {}
func (ignorer) Flushed(*logitem.Origin)                       {}
func (ignorer) Read(*logitem.Origin, *command.Spec, [][]byte) {}
func (ignorer) Applied()                                      {}
