package versions

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// catalogExceptions has patterns for the commands and options of the later servers that COMMAND DOCS lacks, with the reasons.
var catalogExceptions = map[string]string{
	"asking":            "it exists only in cluster mode, and is not listed",
	"cluster|syncslots": "the servers' own cluster nodes send it to each other",
}

// TestCatalogReference checks that COMMAND DOCS has every command, subcommand and option of the later servers.
func TestCatalogReference(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		theirs := catalogOf(t.StartReference(redistest.Redis86))
		maps.Copy(theirs, catalogOf(t.StartReference(redistest.Valkey91)))
		ours := catalogOf(t.NewNode("node", as86...).Start().Ready())
		unused := maps.Clone(catalogExceptions)
		for _, entry := range slices.Sorted(maps.Keys(theirs)) {
			if name, _, isOption := strings.Cut(entry, " "); ours[entry] || isOption && !ours[name] {
				continue
			}
			if pattern := catalogException(entry); pattern != "" {
				delete(unused, pattern)
			} else {
				t.Errorf("COMMAND DOCS lacks %s", entry)
			}
		}
		if len(unused) > 0 {
			t.Errorf("these exceptions are not needed: %q", unused)
		}
	})
}

// catalogException returns the key of catalogExceptions that matches an entry, or "".
func catalogException(entry string) string {
	for pattern := range catalogExceptions {
		if matches, _ := path.Match(pattern, entry); matches {
			return pattern
		}
	}
	return ""
}

// A catalog has an entry for each command, such as "client|kill", and for each of its options, such as "client|kill MAXAGE".
type catalog map[string]bool

func catalogOf(p *harness.Node) catalog {
	client := redis.NewClient(&redis.Options{Addr: p.Addr, Protocol: 2, ReadTimeout: redistest.Timeout}) // the reply is nested too deeply for p.Ask
	defer func() { _ = client.Close() }()
	docs, err := client.Do(p.T.Context(), "COMMAND", "DOCS").Result()
	if err != nil {
		p.T.Fatal(err)
	}
	c := catalog{}
	c.addCommands(docs)
	return c
}

func (c catalog) addCommands(reply any) {
	for name, docs := range pairsOf(reply) {
		c[strings.ToLower(name)] = true
		c.addTokens(strings.ToLower(name), pairsOf(docs))
		c.addCommands(pairsOf(docs)["subcommands"])
	}
}

func (c catalog) addTokens(name string, docs map[string]any) {
	if token, ok := docs["token"]; ok {
		c[name+" "+strings.ToUpper(fmt.Sprint(token))] = true
	}
	arguments, _ := docs["arguments"].([]any)
	for _, a := range arguments {
		c.addTokens(name, pairsOf(a))
	}
}

// pairsOf returns the map that an array of RESP2 stands for.
func pairsOf(reply any) map[string]any {
	list, _ := reply.([]any)
	pairs := map[string]any{}
	for pair := range slices.Chunk(list, 2) {
		pairs[fmt.Sprint(pair[0])] = pair[1]
	}
	return pairs
}
