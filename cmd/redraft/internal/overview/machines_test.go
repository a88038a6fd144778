package overview

import (
	"strings"
	"testing"
)

func TestCriticalMachines(t *testing.T) {
	const fiveVoters = "node3:id=d,addr=d:1,voter=1,up=1,ready=1 node4:id=e,addr=e:1,voter=1,up=1,ready=1 "
	const dataGroup = spread + secondVoter + "member2:group=1,node=b,voter=1 copy5:group=1,node=b,current=1 "
	for _, test := range []struct{ name, changes, want string }{
		{"three machines", "node0:machine=x node1:machine=y node2:machine=z", ""},
		{"two of three voters", "node0:machine=x node1:machine=x", "x"},
		{"all voters", "node0:machine=x node1:machine=x node2:machine=x", "x"},
		{"one host", "node1:addr=a:2", "a"},
		{"one host, and two machines", "node1:addr=a:2,machine=y", ""},
		{"loopback addresses", "node0:addr=127.0.0.1:1 node1:addr=127.0.0.1:2 node2:addr=127.0.0.1:3", ""},
		{"a voter and a replica", "node3:id=d,addr=a:2,voter=0,up=1,ready=1,replica=1", ""},
		{"two of five voters", fiveVoters + "node0:machine=x node1:machine=x", ""},
		{"two voters of a data group", fiveVoters + dataGroup + "node0:machine=x node1:machine=x", "x"},
	} {
		c := mustParse(t, test.changes)
		got := strings.Join(c.criticalMachines(), " ")
		if got != test.want || strings.Contains(kinds(c), "machine-loss") != (test.want != "") {
			t.Errorf("%s: the critical machines are %q, want %q; the problems are %q", test.name, got, test.want, kinds(c))
		}
	}
}
