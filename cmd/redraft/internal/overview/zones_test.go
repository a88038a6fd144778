package overview

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestZones(t *testing.T) {
	const threeZones = "node0:zone=x node1:zone=y node2:zone=z "
	for _, test := range []struct{ name, changes, zones, problems, verdict string }{
		{"no zones", "", "", "", ""},
		{"three zones", threeZones, "x 1/1 yes; y 1/1 yes; z 1/1 yes; ", "", "survive the loss of any zone"},
		{"one is down", threeZones + downC, "x 1/1 no; y 1/1 no; z 0/1 yes; ", "node-down", "survive the loss of any zone"},
		{"one is behind", threeZones + "copy2:applied=10", "x 1/1 no; y 1/1 no; z 1/1 yes; ", "node-behind", "any zone"},
		{"one zone", "node0:zone=x node1:zone=x node2:zone=x", "x 3/3 no; ", "", "the cluster has only 1"},
		{"two zones", "node0:zone=x node1:zone=x node2:zone=y", "x 2/2 no; y 1/1 yes; ", "zone-loss", "loss of zone x. Surviving"},
		{"some nodes have none", "node0:zone=x", "x 1/1 unknown: some voters have no zone; ", "no-zone",
			"may not survive the loss of a zone. No zone is set for nodes b:1, c:1."},
		{"a majority in one zone, and a node in none", "node0:zone=x node1:zone=x", "x 2/2 no; ", "no-zone",
			"would not survive the loss of zone x. No zone is set for node c:1."},
		{"a sharded cluster with a node in none", "node0:zone=x node2:zone=z " + spread,
			"x 1/1 unknown: some voters have no zone; z 1/1 no: group 1 would stop; ", "zone-loss no-zone", "does not place its members by zone"},
		{"a replica has none", threeZones + "node3:id=d,addr=d:1,voter=0,up=1,ready=1,replica=1", "x 1/1 yes; y 1/1 yes; z 1/1 yes; ", "",
			"any zone"},
		{"four voters", threeZones + "node3:id=d,addr=d:1,voter=1,up=1,ready=1,zone=x", "x 2/2 no; y 1/1 yes; z 1/1 yes; ", "zone-loss",
			"member demote"},
		{"a group in one zone", threeZones + spread, "x 1/1 yes; y 1/1 yes; z 1/1 no: group 1 would stop; ", "zone-loss", "`redraft spread`"},
		{"a preference", "cluster:preferred_leaders=a node0:preferred=1", "", "", ""},
		{"a draining preferred node", "cluster:preferred_leaders=a node0:preferred=1,draining=1", "", "no-preferred-leader", ""},
		{"a misspelled preference", "cluster:preferred_leaders=nort", "", "no-preferred-leader", ""},
	} {
		c := mustParse(t, test.changes)
		zones := ""
		for _, z := range c.Zones {
			zones += fmt.Sprintf("%s %d/%d %s; ", z.Name, z.NodesUp, z.Nodes, c.Outlook(z))
		}
		if zones != test.zones || kinds(c) != test.problems || !strings.Contains(c.ZoneVerdict(), test.verdict) {
			t.Errorf("%s: the zones are %q, the problems %q, and the verdict is %q", test.name, zones, kinds(c), c.ZoneVerdict())
		}
	}
}

func TestJSONWithoutZones(t *testing.T) {
	text, err := json.Marshal(mustParse(t, ""))
	for _, name := range []string{"zone", "machine", "preferred"} {
		if err != nil || strings.Contains(string(text), name) {
			t.Errorf("%s appears in %s (error %v)", name, text, err)
		}
	}
}
