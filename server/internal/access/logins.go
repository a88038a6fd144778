package access

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
)

// Logins records which logins and rights the node's configuration has. Any goroutine may use it.
//
// An operator of Redis locks a user out by editing aclfile or the configuration file, and restarting. Here the users are replicated, so
// that edit has no effect. A node therefore does not start if a login or a right has left its configuration, and still works. What the
// node has written or loaded itself is not such an edit.
type Logins struct {
	Disk fileutil.Disk
	Dir  string // the data directory; without one, nothing is recorded
	Log  *slog.Logger

	mu sync.Mutex // guards the file
}

// loginsFile is the name of a file in the data directory. It has the digests of the configured logins, one per line, and then a line with
// the rules of each user.
const loginsFile = "logins.seen"

// rulesPrefix begins a line with rules. The user's name and its encoded rules follow in hexadecimal, separated by a colon.
const rulesPrefix = "rules:"

// rulesLine returns the line of loginsFile for a user. It has no passwords.
func rulesLine(u *acl.User) string {
	return fmt.Sprintf("%s%x:%x", rulesPrefix, u.Name(), acl.AppendWords(nil, u.WithPassword("").Words()))
}

// parseRulesLine returns the user in a result of rulesLine, or nil for any other line.
func parseRulesLine(line string) *acl.User {
	encoded, isRules := strings.CutPrefix(line, rulesPrefix)
	hexName, hexWords, _ := strings.Cut(encoded, ":")
	name, nameErr := hex.DecodeString(hexName)
	words, wordsErr := hex.DecodeString(hexWords)
	if !isRules || nameErr != nil || wordsErr != nil {
		return nil
	}
	u, _ := acl.ReadUser(string(name), 0, words) // nil after an error
	return u
}

// checkRules returns an error if the cluster still grants a right that a line of loginsFile has, and the configuration lacks.
func checkRules(line string, configured, current *acl.Users, table *command.Table) error {
	earlier := parseRulesLine(line)
	if earlier == nil {
		return nil
	}
	later, inForce := configured.Named(earlier.Name()), current.Named(earlier.Name())
	if later == nil || inForce == nil || !inForce.KeepsWithdrawn(earlier, later, table) {
		return nil
	}
	return fmt.Errorf("the configuration no longer lets the user %q do all that it did before, %s", earlier.Name(), editAdvice)
}

const editAdvice = "but the cluster still does, because editing a file does not change its users: send ACL SETUSER, ACL DELUSER or " +
	"ACL LOAD to a running node, and start this node again. If no node is running, undo the edit first"

// digestPrefix precedes a login when its digest is computed.
const digestPrefix = "redraft join\x00"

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
			digest := sha256.Sum256([]byte(digestPrefix + password + " " + u.Name()))
			names[hex.EncodeToString(digest[:])] = u.Name()
		}
	}
	return names
}

// linesOf returns the lines of loginsFile for the configured users, which may be nil.
func linesOf(configured *acl.Users) []string {
	if configured == nil {
		return nil
	}
	lines := slices.Sorted(maps.Keys(logins(configured)))
	for _, u := range configured.All() {
		lines = append(lines, rulesLine(u))
	}
	return lines
}

// Reconcile returns an error if a login or a right that was removed from the configuration still works. Otherwise it records the configured
// users, which are nil if the configuration defines none. current are the users of the cluster.
func (l *Logins) Reconcile(configured, current *acl.Users, table *command.Table) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if configured != nil {
		wanted, working := logins(configured), logins(current)
		for _, line := range l.read() {
			_, isWanted := wanted[line]
			if name, works := working[line]; works && !isWanted {
				return fmt.Errorf("the configuration no longer lets the user %q log in as before, %s", name, editAdvice)
			}
			if err := checkRules(line, configured, current, table); err != nil {
				return err
			}
		}
	}
	l.write(linesOf(configured))
	return nil
}

// Replace records the users of an ACL file that the node has written or loaded.
func (l *Logins) Replace(configured *acl.Users) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.write(linesOf(configured))
}

// Excuse records that the node has rewritten its parameters, so that the same definitions now yield the users later instead of earlier.
// It forgets only what differs: an edit of the definitions must still be noticed, and a flag may override the rewritten file.
func (l *Logins) Excuse(earlier, later *acl.Users) {
	l.mu.Lock()
	defer l.mu.Unlock()
	changed := map[string]bool{}
	for _, line := range linesOf(earlier) {
		changed[line] = true
	}
	for _, line := range linesOf(later) {
		delete(changed, line)
	}
	l.write(slices.DeleteFunc(l.read(), func(line string) bool { return changed[line] }))
}

// read returns the lines of the file. A file that cannot be read counts as empty.
func (l *Logins) read() []string {
	if l.Dir == "" {
		return nil
	}
	content, _ := os.ReadFile(filepath.Join(l.Dir, loginsFile))
	return strings.Fields(string(content))
}

// write updates the file, if its lines differ.
func (l *Logins) write(lines []string) {
	if l.Dir == "" || slices.Equal(lines, l.read()) {
		return
	}
	if err := l.Disk.WriteFile(filepath.Join(l.Dir, loginsFile), []byte(strings.Join(lines, "\n"))); err != nil {
		l.Log.Warn("this node cannot record which users its configuration has", "error", err)
	}
}
