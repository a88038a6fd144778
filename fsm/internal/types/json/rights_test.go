package json_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestFiltersNeedReadAccess tries every command that takes a path.
func TestFiltersNeedReadAccess(t *testing.T) {
	user, err := acl.NewUser("u", 1, false).Change([]string{"+@all", "%W~secret", "~own"}, false)
	if err != nil {
		t.Fatal(err)
	}
	specs := fsm.Commands()
	table, err := command.NewTable(specs...)
	if err != nil {
		t.Fatal(err)
	}
	allows := func(line string) bool {
		args := bytes.Split([]byte(line), []byte("|"))
		spec, _ := table.Lookup(args)
		for !spec.Accepts(len(args)) {
			args = append(args, []byte("1"))
		}
		return user.Check(spec, args).Reason == acl.Allowed
	}
	forms := []string{"json.mset|own|$[?@]|1|KEY|PATH|1"}
	for _, parent := range specs {
		for _, spec := range append([]*command.Spec{parent}, parent.Sub...) {
			if parent.Group == "json" && strings.Contains(spec.Usage, "path") {
				forms = append(forms, spec.FullName()+"|KEY|PATH")
			}
		}
	}
	for _, form := range forms {
		if strings.HasPrefix(form, "json.strappend") {
			form += "|1" // or the path would be the value
		}
		with := func(key, path string) bool {
			return allows(strings.NewReplacer("KEY", key, "PATH", path).Replace(form))
		}
		for _, filter := range []string{`$[?(@=="x")]`, `a[ ?@>1]`, `$["'"]..[?@]`, `$['\''][?@]`, `$["\\"][?@]`} {
			if with("secret", filter) || !with("own", filter) {
				t.Errorf("%s with %s: allowed is %t without read access, and %t with it", form, filter, with("secret", filter), with("own", filter))
			}
		}
		if with("secret", `$["\"[?"]`) != with("secret", "$.a") {
			t.Errorf("%s takes a name for a filter", form)
		}
	}
	for _, line := range []string{"json.type|secret", `json.set|secret|$..a|"[?"`, `json.strappend|secret|"[?"`, "json.mset|own|$[?@]|1|secret|$|1"} {
		if !allows(line) {
			t.Errorf("%s is denied", line)
		}
	}
}

// TestFiltersInScripts: during an upgrade, a script in an entry must do what it does on the nodes of the earlier version.
func TestFiltersInScripts(t *testing.T) {
	for level, want := range map[uint64]string{fsm.LevelOnce: ":0", fsm.LevelProduction: "-"} {
		m := &machine{Machine: fsm.New()}
		m.apply([][]byte{fsm.SetLevel(level), fsm.SetUser("u", []string{"on", "+@all", "%W~*"})})
		var out reply.Recorder
		m.apply([][]byte{fsm.ForScript("u", items(`EVAL "return redis.call('json.del', 'k', '$[?@]')" 0`)[0])}, &out)
		if !strings.HasPrefix(out.String(), want) {
			t.Errorf("level %d: got %s", level, &out)
		}
	}
}
