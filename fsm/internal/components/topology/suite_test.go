package topology_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/components/topology"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, topology.Component(), func(l *componenttest.Log) {
		l.Apply(topology.SetNode("b", "127.0.0.2:6379"), topology.SetNode("a", "127.0.0.1:6379"))
		l.Apply(topology.LocateNode("a", "north", "rack 1"), topology.LocateNode("b", "south", ""))
		l.Apply(fsm.SetParameters(fsm.Setting{Name: "preferred-leaders", Value: "north b"}))
		l.Apply(topology.ForgetNode("b"))
		l.Apply(topology.ChangeMap(clustermap.Change{Steps: []clustermap.Step{
			{SetMode: new(clustermap.Spread)},
			{AddGroup: &clustermap.AddGroup{Home: "a", Founder: 1}},
		}}))
	})
}
