package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestOwnFilesAreNotEdits: a node must start with the files that it has written or loaded, and still notice what the operator removes.
func TestOwnFilesAreNotEdits(t *testing.T) {
	t.Parallel()
	const app = "user app on >p ~* +@all"
	for _, test := range []struct {
		hasACLFile bool
		steps      string // commands, or "edit" and the new content of the ACL file
		starts     bool
	}{
		{true, "acl setuser app -flushall, acl save, acl setuser app +flushall", true},
		{true, "acl setuser app <p, acl save, acl setuser app >p", true},
		{true, "edit " + app + " -flushall, acl load, acl setuser app +flushall", true},
		{true, "config set acl-pubsub-default resetchannels, config rewrite", true},
		{false, "config set requirepass new, config rewrite, config set requirepass old", true},
		{true, "acl setuser new on >p, acl save, edit " + app, false},
		{true, "edit " + app + " -flushall, config rewrite", false},
	} {
		t.Run(test.steps, func(t *testing.T) {
			simulate(t, func(r *rig) {
				dir := r.TempDir()
				configFile, aclFile := filepath.Join(dir, "redraft.conf"), filepath.Join(dir, "users.acl")
				text := "requirepass old\n" + app
				if test.hasACLFile {
					text = "acl-pubsub-default allchannels\naclfile " + aclFile
				}
				r.check(os.WriteFile(configFile, []byte(text), 0o600))
				r.check(os.WriteFile(aclFile, []byte(app), 0o600))
				base := r.options()
				options := func() Options {
					o := base
					o.Config = base.Config.Clone()
					o.Process.ConfigFile = configFile
					r.check(o.Config.Load(configFile))
					return o
				}

				n := r.ready(options())
				conn, err := n.Dial(r.Context())
				r.check(err)
				defer conn.Close()
				c := client.New(conn)
				_, err = c.Do("auth", "default", "old")
				r.check(err)
				for step := range strings.SplitSeq(test.steps, ", ") {
					if content, isEdit := strings.CutPrefix(step, "edit "); isEdit {
						err = os.WriteFile(aclFile, []byte(content), 0o600)
					} else {
						_, err = c.Do(strings.Fields(step)...)
					}
					r.check(err)
				}
				r.check(n.Kill())

				n, err = Start(r.Context(), options())
				if err == nil {
					err = n.Ready(r.within(redistest.Timeout))
					_ = n.Kill() // returns the same error
				}
				isRefused := err != nil && strings.Contains(err.Error(), "undo the edit")
				if (err == nil) != test.starts || isRefused == test.starts {
					r.Errorf("the restart returned %v, want success: %t", err, test.starts)
				}
			})
		})
	}
}
