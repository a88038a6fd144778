package config

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/parameter"
)

var rewrite = flag.Bool("rewrite", false, "write docs/configuration.md")

// configurationPage returns the text of docs/configuration.md.
func configurationPage() string {
	var b strings.Builder
	b.WriteString(`# Configuration

There are three ways to set a parameter:

- in a configuration file, in redis.conf syntax: ` + "`redraft redraft.conf`" + `
- with a flag of the same name, which overrides the file: ` + "`redraft redraft.conf --port 7000`" + `
- at runtime: ` + "`CONFIG SET timeout 60`" + `. CONFIG REWRITE saves the changed values to the file and preserves everything else in it,
  including comments.

The *Set* column shows which of these a parameter supports:

| Set | Meaning |
|---|---|
| start | file and flags only |
| any time | file, flags, or CONFIG SET, which affects only this node; the value is lost when the node stops, unless CONFIG REWRITE saves it |
| cluster | CONFIG SET on any node permanently changes the value on all nodes. The file and flags apply only when the cluster is created; after that, a value that differs from the cluster's is logged, and a different requirepass is an error |
| fixed cluster | file and flags, when the cluster is created; cannot be changed later |

[Using a redis.conf](reference/redis-conf.md) lists the Redis parameters that have no effect or are rejected. They include
` + "`appendonly` and `appendfsync`" + `: every write is logged and synced to disk before its reply is sent.

This page is generated from the parameter table in the source code: ` + "`go test ./server/config -run ConfigurationPage -rewrite`" + `.
`)
	group := ""
	for _, p := range Parameters() {
		if p.Reason != "" { // directiveTables lists it
			continue
		}
		if p.Group != group {
			group = p.Group
			fmt.Fprintf(&b, "\n## %s\n\n| Name | Value | Default | Set | Meaning |\n|---|---|---|---|---|\n", group)
		}
		name := "`" + p.Name + "`"
		for _, a := range p.Aliases {
			name += ", `" + a + "`"
		}
		value := "`" + p.Default + "`"
		if p.Default == "" {
			value = ""
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", name, valueColumn(p), value, setColumn(p), p.Help)
	}
	return b.String()
}

func valueColumn(p *parameter.Spec) string {
	switch {
	case p.Usage != "":
		return p.Usage
	case p.Kind == parameter.Bool:
		return "yes, no"
	case p.Kind == parameter.Enum:
		return strings.Join(p.Values, ", ")
	}
	return map[parameter.Kind]string{parameter.Int: "number", parameter.Memory: "bytes", parameter.String: "text", parameter.Octal: "mode"}[p.Kind]
}

func setColumn(p *parameter.Spec) string {
	switch {
	case p.Is(parameter.Replicated) && p.Is(parameter.Immutable):
		return "fixed cluster"
	case p.Is(parameter.Replicated):
		return "cluster"
	case p.Is(parameter.Immutable):
		return "start"
	}
	return "any time"
}

func TestConfigurationPage(t *testing.T) {
	const path = "../../docs/configuration.md"
	if *rewrite {
		if err := os.WriteFile(path, []byte(configurationPage()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil || string(got) != configurationPage() {
		t.Errorf("%s is out of date: run this test with -rewrite (%v)", path, err)
	}
}
