package node

import (
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server/node/internal/setup"
)

// An operator of Redis locks a user out by editing aclfile or the configuration file, and restarting. Here the users are replicated, so
// that edit has no effect. A node therefore does not start if a login has left its configuration since its last start, and still works.

// loginsFile is the name of a file in the data directory. It has the digests of the logins that were configured when the node last started,
// one per line.
const loginsFile = "logins.seen"

// logins returns the name of the user for each way to log in, by the digest of that login.
func logins(users *acl.Users) map[string]string {
	names := map[string]string{}
	for _, u := range users.All() {
		if slices.Contains(u.Flags(), "off") {
			continue
		}
		passwords := u.Passwords()
		if u.NoPass() {
			passwords = []string{"nopass"}
		}
		for _, password := range passwords {
			names[digestText(password+" "+u.Name())] = u.Name()
		}
	}
	return names
}

// reconcileLogins returns an error if a login that was removed from the configuration still works. Otherwise it updates loginsFile.
// configured is nil if the configuration defines no users, and current are the users of the cluster.
func reconcileLogins(o *setup.Options, configured, current *acl.Users, log *slog.Logger) error {
	path := filepath.Join(o.Config.Get("dir"), loginsFile)
	recorded, _ := os.ReadFile(path) // a file that cannot be read counts as empty
	var wanted map[string]string
	if configured != nil {
		wanted = logins(configured)
		working := logins(current)
		for digest := range strings.FieldsSeq(string(recorded)) {
			_, isWanted := wanted[digest]
			if name, works := working[digest]; works && !isWanted {
				return fmt.Errorf("the configuration no longer lets the user %q log in as before, but the cluster still does, because editing "+
					"a file does not change its users: send ACL SETUSER, ACL DELUSER or ACL LOAD to a running node, and start this node "+
					"again. If no node is running, undo the edit first", name)
			}
		}
	}
	content := strings.Join(slices.Sorted(maps.Keys(wanted)), "\n")
	if content == string(recorded) {
		return nil
	}
	if err := o.Disk.WriteFile(path, []byte(content)); err != nil {
		log.Warn("this node cannot record with which users it has started", "error", err)
	}
	return nil
}
