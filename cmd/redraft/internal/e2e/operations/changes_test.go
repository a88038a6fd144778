//go:build linux

package operations

import (
	"regexp"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestOperationsMirror runs the example of docs/changes.md with redis-py, once at each node.
func TestOperationsMirror(t *testing.T) { harness.Processes(t, testOperationsMirror) }

func testOperationsMirror(t *harness.T) {
	harness.RequireOperations(t)
	example := regexp.MustCompile("(?s)```python\n(.*?)```").FindStringSubmatch(t.ReadRepository("docs/changes.md"))[1]
	script := t.WriteFile("main.py", example+`
import redis, sys
source, target = (redis.Redis("127.0.0.1", int(port)) for port in sys.argv[1:])
while mirror(source, target) != b"current":
    pass
`)
	const debug = "--enable-debug-command"
	nodes := t.StartCluster(2, "--changes-keep-bytes", "1mb", debug, "yes")
	target := t.StartRedis(debug, "yes")
	for _, p := range nodes {
		p.MustAll("INCR n", "RPUSH l a b c", "LMOVE l m LEFT RIGHT", "SADD s 1 2 3", "SPOP s", "XADD x * f v", "ZADD z 1 a 2 b", "ZADD z INCR 0.1 a",
			"ZPOPMIN z", "SET renewed v EX 100", "PERSIST renewed", "HINCRBYFLOAT h f 0.1", "GET n")
		if _, said, status := t.Execute(nil, harness.PythonWithRedis(t), script, p.Port(), target.Port()); status != 0 {
			t.Fatal(said)
		}
	}
	target.Must("DEL", "mirror:cursor")
	if got, want := target.Must("DEBUG", "DIGEST"), nodes[0].Must("DEBUG", "DIGEST"); got != want {
		t.Errorf("the mirror has the digest %v, and the cluster %v", got, want)
	}
}
