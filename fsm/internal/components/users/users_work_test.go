package users_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/reply"
)

// manyPatterns returns the rules of a user that may run all commands on n keys.
func manyPatterns(n int) []string {
	words := []string{"on", "+@all"}
	for i := range n {
		words = append(words, fmt.Sprintf("~key:%07d", i))
	}
	return words
}

// TestUserWork creates a user with very many rules. The work limit must stop that without a change. Below the
// feature level that introduced this, the change must succeed as in earlier versions, because their nodes apply
// the same log.
func TestUserWork(t *testing.T) {
	t.Parallel()
	for level, refused := range map[uint64]bool{call.LevelBoundedWork: false, call.LevelAllWork: true} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(level),
			fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: "100000"}, fsm.Setting{Name: "lua-max-steps", Value: "100000"}))
		l.SetUser("small", "on", "~a", "+get")
		words := manyPatterns(10_000)
		if got := l.SetUser("u", words...); refused != machinetest.IsTooMuchWork(got) {
			t.Errorf("level %d: large user: got %s", level, got)
		}
		if exists := l.M.Access().Users.Named("u") != nil; exists == refused {
			t.Errorf("level %d: large user exists: %v", level, exists)
		}
		if l.M.CheckItem(fsm.SetUser("u", words)) == nil {
			t.Error("CheckItem accepts a large user")
		}
		for i := 0; i < len(words); i += 500 { // with small changes the user grows until copying it is too much work
			l.SetUser("parts", words[i:min(len(words), i+500)]...)
		}
		if rules, _ := l.M.Access().Users.Named("parts").Size(); refused != (rules < len(words)-2) {
			t.Errorf("level %d: got a user with %d rules", level, rules)
		}
	}
}

// TestPermissionChecksCount runs scripts for a user with many rules. Each command of the script compares its keys
// with these rules, which must count as work.
func TestPermissionChecksCount(t *testing.T) {
	t.Parallel()
	for level, refused := range map[uint64]bool{call.LevelBoundedWork: false, call.LevelAllWork: true} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(level), fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: "1000000"},
			fsm.Setting{Name: "lua-max-steps", Value: "1000000"}))
		words := manyPatterns(10_000)
		l.SetUser("u", words...)
		for _, call := range []string{"redis.call('set', 'key:0009999', i)", "redis.acl_check_cmd('set', 'key:0009999', i)"} {
			for _, times := range []int{1, testsize.Of(200, 1000)} {
				var out reply.Recorder
				script := fmt.Sprintf("for i = 1, %d do %s end return 1", times, call)
				l.Apply([]reply.Sink{&out}, fsm.ForScript("u", machine.Item("EVAL", script, "0")))
				if got := out.String(); (refused && times > 1) != strings.HasPrefix(got, "-ERR Script stopped") {
					t.Errorf("level %d, %d times %s: got %s", level, times, call, got)
				}
			}
		}
	}
}
