package command

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Renames is the effect of the directive rename-command: the commands that clients and scripts call by another name, or cannot
// call. Only the requests of clients and scripts are translated. Tables, ACL rules, the log and other nodes always use the real names.
//
// Renames is immutable. A nil *Renames changes no name.
type Renames struct{ list []rename }

// A rename holds a command's real name and the name that clients must use, both in upper case. given is empty if the command is disabled.
type rename struct{ real, given string }

// maxRenames limits the number of renames. Each request is compared with all of them.
const maxRenames = 1024

var (
	errRenameWords = errors.New(`argument must be a command and its new name, or "" to disable it`)
	errRenameCount = fmt.Errorf("at most %d commands can be renamed", maxRenames)
)

// ParseRenames reads pairs of a current name and a new name from text, which it splits with SplitLine. The pairs apply in order. If table
// is not nil, the names are also checked against its commands. The result is nil if no name changes. Errors never quote a new name, which
// may be a secret.
func ParseRenames(text string, table *Table) (*Renames, error) {
	words, ok := SplitLine([]byte(text))
	switch {
	case !ok || len(words)%2 != 0:
		return nil, errRenameWords
	case len(words) > 2*maxRenames:
		return nil, errRenameCount
	}
	r := &Renames{}
	for pair := range slices.Chunk(words, 2) {
		if err := r.add(pair[0], pair[1], table); err != nil {
			return nil, err
		}
	}
	if len(r.list) == 0 {
		return nil, nil
	}
	return r, nil
}

func (r *Renames) add(from, to []byte, table *Table) error {
	exists := func(real string) bool {
		return !strings.Contains(real, "|") && (table.Named(real) != nil || Absent(real) != nil)
	}
	next := rename{r.realName(from), upperASCII(to)}
	if next.real == "" || (table != nil && !exists(next.real)) {
		return fmt.Errorf("No such command in rename-command: %.64q", from)
	}
	if other := r.realName(to); other != "" && other != next.real {
		taken := other != next.given || (table != nil && exists(other))
		if taken {
			return fmt.Errorf("Target command name already exists, in the line for %.64s", next.real)
		}
	}
	r.list = slices.DeleteFunc(r.list, func(e rename) bool { return e.real == next.real })
	if next.given != next.real {
		r.list = append(r.list, next)
	}
	return nil
}

// find returns the real name for a name in a request, or "" if the command with that name was renamed or disabled. changed is
// false if no rename involves the name.
func (r *Renames) find(name []byte) (real string, changed bool) {
	for _, e := range r.list {
		if e.given != "" && IsWord(name, e.given) {
			return e.real, true
		}
		changed = changed || IsWord(name, e.real)
	}
	return "", changed
}

// realName is like find, but returns the name itself, in upper case, if no rename involves it.
func (r *Renames) realName(name []byte) string {
	if real, changed := r.find(name); changed {
		return real
	}
	return upperASCII(name)
}

// Translate returns a request with the real name of its command. It returns nil, which no Table finds, if the request uses the
// old name of a renamed or disabled command. It does not change args, and allocates only for a renamed command.
func (r *Renames) Translate(args [][]byte) [][]byte {
	if r == nil {
		return args
	}
	return r.translate(args)
}

func (r *Renames) translate(args [][]byte) [][]byte {
	if len(args) == 0 {
		return args
	}
	real, changed := r.find(args[0])
	switch {
	case !changed:
		return args
	case real != "":
		return append([][]byte{[]byte(real)}, args[1:]...)
	}
	return nil
}

// Named is like Table.Named, but for a full name that a client has sent.
func (r *Renames) Named(table *Table, full string) *Spec {
	name, _, _ := strings.Cut(full, "|")
	if real := r.Translate([][]byte{[]byte(name)}); real != nil {
		return table.Named(string(real[0]) + full[len(name):])
	}
	return nil
}

// Disables reports whether a command, or its container, has been disabled.
func (r *Renames) Disables(spec *Spec) bool {
	name, _, _ := strings.Cut(spec.FullName(), "|")
	return r != nil && slices.Contains(r.list, rename{real: strings.ToUpper(name)})
}

// Commands returns the real names of the commands that are renamed or disabled, in upper case.
func (r *Renames) Commands() []string { return r.Beyond(nil) }

// Beyond returns the real names of the commands that r restricts more than baseline does: baseline lets clients call them by a
// name that r does not allow.
func (r *Renames) Beyond(baseline *Renames) (names []string) {
	if r == nil {
		return nil
	}
	for _, e := range r.list {
		disabled := rename{real: e.real}
		restricted := baseline != nil && (slices.Contains(baseline.list, e) || slices.Contains(baseline.list, disabled))
		if !restricted {
			names = append(names, e.real)
		}
	}
	return names
}

func upperASCII(b []byte) string {
	upper := slices.Clone(b)
	for i, c := range upper {
		if 'a' <= c && c <= 'z' {
			upper[i] -= 'a' - 'A'
		}
	}
	return string(upper)
}
