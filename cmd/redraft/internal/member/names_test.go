package member

import (
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

func TestNames(t *testing.T) {
	t.Parallel()
	c := &overview.Cluster{Nodes: []overview.Node{{ID: "first", Addr: "127.0.0.1:7001", ClusterAddr: "127.0.0.1:17001"},
		{ID: "second", Addr: "[::1]:7002"}, {ID: "third", Addr: "db.example:7003"}, {ID: "fourth", Addr: "localhost:7004"}}}
	for name, want := range map[string]string{
		"localhost:7001": "first", "localhost:17001": "first", "localhost:7002": "second", "127.0.0.1:7004": "fourth", "db.example": "third",
		"[::1]": "second", "[::1]:7002": "second", "seco": "second", "sec": "", "localhost:7003": "", "127.0.0.2:7001": "", "[::1]:7001": "",
	} {
		if n, err := find(c, name); n.ID != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q and %v, want %q", name, n.ID, err, want)
		}
	}
}
