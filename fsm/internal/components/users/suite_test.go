package users_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/components/users"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, users.Component(), func(l *componenttest.Log) {
		l.Apply(users.SetUser("alice", []string{"on", "+get", "~a*"}))
		l.Set("acl-pubsub-default", "allchannels")
		l.Apply(users.SetUser("bob", []string{"on", "nopass"}))
		both := l.Machine().Access().Users
		l.Apply(users.DeleteUsers("alice"))
		l.Apply(users.ReplaceUsers(both))
	})
}
