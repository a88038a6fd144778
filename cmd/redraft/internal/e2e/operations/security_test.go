//go:build linux

package operations

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/identity"
)

// TestSecurityPage runs the commands that docs/tls.md contains.
func TestSecurityPage(t *testing.T) { harness.Processes(t, testSecurityPage) }

func testSecurityPage(t *harness.T) {
	harness.RequirePrograms(t, "openssl", "redis-cli")
	page := t.ReadRepository("docs/tls.md")
	blocks := map[string][]string{}
	for _, m := range regexp.MustCompile("(?s)```(sh|conf)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		blocks[m[1]] = append(blocks[m[1]], m[2])
	}
	if len(blocks["sh"]) != 2 || len(blocks["conf"]) != 1 {
		t.Fatalf("docs/tls.md has %d blocks of commands and %d of configuration, want 2 and 1", len(blocks["sh"]), len(blocks["conf"]))
	}
	dir := t.TempDir()
	inDir := func(script string) string {
		out, errs, status := t.Execute(nil, "/bin/sh", "-ec", "cd "+dir+"\n"+script)
		if status != 0 {
			t.Fatalf("%s\n%s%s", script, out, errs)
		}
		return out
	}
	inDir(blocks["sh"][0])
	var nodes []*harness.Node
	for i := range 3 {
		name := fmt.Sprintf("node%d", i+1)
		p := t.NewNode(name)
		conf := strings.NewReplacer("node1", name, " ca.crt", " "+filepath.Join(dir, "ca.crt"), "6379", p.Port()).Replace(blocks["conf"][0])
		conf = strings.ReplaceAll(conf, " "+name, " "+filepath.Join(dir, name))
		ports := p.Args[slices.Index(p.Args, "--raft-port"):]
		p.Args = append([]string{t.WriteFile(name+".conf", conf)}, ports...)
		who, err := identity.Load(identity.Options{CAFile: filepath.Join(dir, "ca.crt"),
			Own: identity.Pair{Cert: filepath.Join(dir, "client.crt"), Key: filepath.Join(dir, "client.key")}})
		if err != nil {
			t.Fatal(err)
		}
		p.TLS = who.ClientConfig("localhost")
		if i > 0 {
			p.Args = append(p.Args, "--join", nodes[0].Addr)
		}
		nodes = append(nodes, p.Start().Ready())
	}
	harness.AwaitVoters(t, nodes[0], 3)
	script := strings.NewReplacer("6379", nodes[2].Port(), "redraft ", t.Program()+" ").Replace(blocks["sh"][1])
	if got := inDir(script); got != "PONG\nPONG\n" {
		t.Errorf("the commands printed %q, want PONG twice", got)
	}
	nodes[0].Must("CONFIG", "SET", "tls-cert-file", filepath.Join(dir, "node1.crt"))
}
