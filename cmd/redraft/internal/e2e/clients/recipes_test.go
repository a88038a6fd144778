package clients

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// A recipe is a list of ACL rules in the manual, with what the manual promises about it.
type recipe struct {
	page            string
	mark            string // selects the first recipe of the page that contains it and is not tested yet
	base            string // the rules that the user already has
	allowed, denied string // commands, separated by commas
}

func securityRecipes() []recipe {
	const (
		defaultUser = "~* &* +@all"
		application = "GET k, SET k v, DEL k, SCAN 0, MULTI, EXEC, WATCH k, EVALSHA s 1 k, SCRIPT LOAD s, FCALL f 1 k, PUBLISH c m, " +
			"SUBSCRIBE c, BLPOP k 0, JSON.SET k $ 1, FT.SEARCH i *, PING, SELECT 1, CLIENT SETNAME n, INFO, ROLE, TIME, WAIT 1 0, " +
			"CLUSTER SLOTS, RAFT CONSISTENCY stale, RAFT ONCE t INCR k"
		administration = "FLUSHALL, FLUSHDB, RAFT ONCE t FLUSHALL, ACL SETUSER default +@all, CONFIG SET maxmemory 1, SHUTDOWN, " +
			"DEBUG SLEEP 0, REPLICAOF NO ONE, RAFT REMOVE n, CLUSTER FLUSHSLOT 1, CLIENT KILL ID 1, CLIENT PAUSE 1, MONITOR, SYNC"
		risky = "KEYS *, SORT k, SWAPDB 0 1, RESTORE k 0 v, FT.DROPINDEX i, RAFT CHANGES NOW, FUNCTION FLUSH, SCRIPT FLUSH, " +
			"MIGRATE 127.0.0.1 1 k 0 1"
	)
	return []recipe{
		{"security.md", "SETUSER admin", "", application + ", " + administration + ", " + risky, ""},
		{"security.md", "-flushall", defaultUser, application + ", " + risky, administration},
		{"security.md", "SETUSER default", defaultUser, application, administration + ", " + risky},
		{"security.md", "SETUSER shop", "", "SELECT 1, SELECT 2, SWAPDB 1 2, MULTI", "SELECT 3, GET k, SWAPDB 0 1, " + administration},
	}
}

func toolRecipes() []recipe {
	const (
		changes = "SET k v, DEL k, FLUSHALL, ACL SETUSER u, SHUTDOWN, CLIENT KILL ID 1, CLIENT PAUSE 1"
		data    = "GET k, " + changes
		replica = "PING, REPLCONF capa eof, PSYNC ? -1"
	)
	return []recipe{
		{"backups.md", "SETUSER backups", "", "RAFT BACKUP BEGIN, RAFT BACKUP NEXT", "RAFT REMOVE n, " + data},
		{"changes.md", "+raft|changes", "", "RAFT CHANGES NOW", "SET user:1 v, " + data},
		{"console.md", "viewer on", "", "INFO, SCAN 0, GET k, JSON.GET k, SELECT 1, RAFT GROUPS, SLOWLOG GET, CLIENT LIST, FT._LIST, FT.INFO i",
			"FT.DROPINDEX i, EVAL s 0, " + changes},
		{"console.md", "+@transaction", "~*", "WATCH k, MULTI, EXEC, SET k v, HSET k f v, LSET k 0 v, UNLINK k", "FLUSHALL, FLUSHDB"},
		{"reference/migration.md", "+restore", "", "SELECT 1, INFO, DBSIZE, RESTORE k 0 v, FUNCTION LOAD f, RAFT MEMBERS", data},
		{"reference/migration.md", "+ft.create", "~*",
			"FT._LIST, FT.INFO i, FT.CREATE i SCHEMA f TAG, FT.ALIASUPDATE a i, FT.SYNUPDATE i g w, FT.DICTADD d w", "FT.DROPINDEX i"},
		{"reference/migration.md", "+@read", "", "SELECT 1, INFO, SCAN 0, DUMP k, PTTL k, PSUBSCRIBE __key*, FUNCTION LIST, CLUSTER SLOTS",
			changes},
		{"reference/migration.md", "+config|set", "", "CONFIG GET notify-keyspace-events, CONFIG SET notify-keyspace-events EA", data},
		{"reference/migration.md", "+ft.info", "~*", "FT._LIST, FT.INFO i, FT.SYNDUMP i", "FT.DROPINDEX i"},
		{"reference/migration.md", "+psync", "", replica, data},
		{"reference/migration.md", "+cluster|nodes", "", "CLUSTER NODES", "CLUSTER RESET"},
		{"replicas.md", "SETUSER replica", "", replica, data},
		{"replicas.md", "+sync", "", "SYNC, REPLCONF rdb-only 1", data},
		{"status.md", "+info", "", "INFO overview", data},
		{"reference/status.md", "+raft|members", "", "RAFT MEMBERS, RAFT GROUPS, RAFT MOVES, CONFIG GET port", "RAFT REMOVE n, " + data},
		{"reference/member-commands.md", "+raft", "", "INFO, RAFT REMOVE n, RAFT TRANSFER, RAFT SPREAD", "RAFT ONCE t FLUSHALL, " + data},
		{"reference/once.md", "+raft|once", "~* +incr", "RAFT ONCE t INCR k", "RAFT ONCE t DEL k"},
		{"reference/search-indexes.md", "+@read", "~*", "FT.SEARCH i *, FT.AGGREGATE i *", "FT.DROPINDEX i, FT.DEL i k, " + changes},
		// ACL DRYRUN does not know SENTINEL, which exists only at the Sentinel port.
		{"reference/sentinel.md", "user finder", "", "PING, CLIENT SETNAME n, SUBSCRIBE +switch-master, INFO, ROLE",
			"RAFT TRANSFER, " + data},
	}
}

// TestACLRecipes: each list of ACL rules in the manual must allow and deny what the manual says.
func TestACLRecipes(t *testing.T) { harness.Simulated(t, testACLRecipes) }

func testACLRecipes(t *harness.T) {
	p := t.NewNode("node").Start().Ready()
	untested := recipesInManual(t)
	for _, r := range slices.Concat(securityRecipes(), toolRecipes()) {
		i := slices.IndexFunc(untested[r.page], func(text string) bool { return strings.Contains(text, r.mark) })
		if i < 0 {
			t.Errorf("%s has no recipe with %q", r.page, r.mark)
			continue
		}
		r.check(t, p, untested[r.page][i])
		untested[r.page] = slices.Delete(untested[r.page], i, i+1)
	}
	for page, texts := range untested {
		for _, text := range texts {
			if strings.Contains(text, " ") { // a single rule is usually an example of the syntax
				t.Errorf("%s: add the recipe %q to this test", page, text)
			}
		}
	}
}

// check gives a user the rules in text, and tries the commands with ACL DRYRUN.
func (r recipe) check(t *harness.T, p *harness.Node, text string) {
	rules := regexp.MustCompile("^"+recipeHead).ReplaceAllString(text, "")
	p.MustAll("ACL SETUSER tested reset " + r.base + " " + rules)
	for allowed, commands := range map[bool]string{true: r.allowed, false: r.denied} {
		for command := range strings.FieldsFuncSeq(commands, func(c rune) bool { return c == ',' }) {
			got, err := p.Ask(strings.Fields("ACL DRYRUN tested " + command)...)
			if err != nil || (got == "OK") != allowed {
				t.Errorf("%s: with %q, ACL DRYRUN of %s returns %v, %v", r.page, rules, strings.TrimSpace(command), got, err)
			}
		}
	}
}

// recipeHead matches what precedes the rules in a command, or in a line of a configuration file.
const recipeHead = `(?:redis-cli )?(?:ACL SETUSER|user) \S+ `

// recipesInManual returns, for each page, the code blocks and code spans that have ACL rules.
func recipesInManual(t *harness.T) map[string][]string {
	const rules = `(?:[-~&%]\S+ )*\+@?[a-z]`
	code := regexp.MustCompile("(?m)^ *(" + recipeHead + "(?:on |[-+~]).*)|`((?:" + recipeHead + "|" + rules + ")[^`]*)`")
	unquote := strings.NewReplacer("\\\n", "", `\|`, "|", "'", "")
	docs := os.DirFS(harness.Repository + "/docs")
	guides, _ := fs.Glob(docs, "*.md")
	reference, _ := fs.Glob(docs, "reference/*.md")
	found := map[string][]string{}
	for _, page := range slices.Concat(guides, reference) {
		if slices.Contains([]string{"changelog.md", "reference/upgrade-notes.md", "reference/commands.md"}, page) {
			continue // they recommend no rules
		}
		for _, m := range code.FindAllStringSubmatch(unquote.Replace(t.ReadRepository("docs/"+page)), -1) {
			found[page] = append(found[page], m[1]+m[2])
		}
	}
	return found
}
