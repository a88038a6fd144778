package source_test

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/components/source"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, source.Component(), func(l *componenttest.Log) {
		l.Set("masteruser", "user")
		l.Set("masterauth", "password")
		l.Set("migration-skip-unsupported", "yes")
		l.Set("migration-one-shard", "yes")
		progress := source.Of(l.Machine()).Source
		step := func(item []byte) {
			t.Helper()
			if answer := l.Apply(item); answer != ":1" {
				t.Fatalf("the step answers %s", answer)
			}
		}

		// The first migration stops while it loads the snapshot.
		l.Apply(source.FollowSource("127.0.0.1:6380"))
		step(progress().Load(100, 50))
		step(progress().Stop("a reason"))
		l.Apply(source.LeaveSource())

		l.Apply(source.FollowSource("127.0.0.1:6380"))
		step(progress().Load(101, 50))
		step(progress().Apply(50, 0, [][]byte{componenttest.Item("SET loaded 1 PX 1000")}))
		l.Fail("GET loaded")
		step(progress().Stream(source.Source{Generation: 102, Offset: 1000, ID: "id"}))
		step(progress().Apply(1030, 0, [][]byte{componenttest.Item("SET streamed 2")}))
		l.Fail("SET refused 3")
		l.Want("GET streamed", `"2"`)
		l.Wait(time.Minute)
		l.Apply(source.CutOver("id", 1030))
	})
}
