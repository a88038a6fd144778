package acl

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// The rules about databases, as in Valkey 9.1.
const (
	allDatabases  = "alldbs"
	noDatabases   = "resetdbs"
	someDatabases = "db=" // followed by comma-separated numbers
)

// maxDatabases limits how many numbers one rule may list. No cluster has more databases.
const maxDatabases = 1 << 16

// Place says in which database a command runs.
type Place struct {
	DB        int // the selected database
	Databases int // the number of databases
}

// firstDatabase returns the Place for callers that do not specify a database.
func firstDatabase() Place { return Place{Databases: maxDatabases} }

// databases are the databases that a selector allows. The zero value allows all.
type databases struct {
	limited bool
	numbers []int // sorted, and never changed; empty unless limited
}

// IsDatabaseRule reports whether a word is a rule about databases. Versions below feature level 9 do not support such rules.
func IsDatabaseRule(word string) bool {
	return word == allDatabases || word == noDatabases || strings.HasPrefix(word, someDatabases)
}

// LimitsDatabases reports whether any of the user's selectors restricts the databases.
func (u *User) LimitsDatabases() bool {
	return slices.ContainsFunc(u.selectors, func(s selector) bool { return s.databases.limited })
}

// set applies a rule about databases. It replaces all earlier ones.
func (d *databases) set(word string) error {
	list, isList := strings.CutPrefix(word, someDatabases)
	if !isList {
		*d = databases{limited: word == noDatabases}
		return nil
	}
	var numbers []int
	for text := range strings.SplitSeq(list, ",") {
		n, err := strconv.Atoi(text)
		switch {
		case errors.Is(err, strconv.ErrSyntax), len(numbers) == maxDatabases:
			return errSyntax
		case err != nil, n < 0, n > math.MaxInt32:
			return errDatabaseRange
		}
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	*d = databases{limited: true, numbers: slices.Compact(numbers)}
	return nil
}

// words returns the rule that produces d, or nothing if all databases are allowed.
func (d *databases) words() []string {
	switch {
	case !d.limited:
		return nil
	case len(d.numbers) == 0:
		return []string{noDatabases}
	}
	return []string{d.String()}
}

// String returns the databases as ACL GETUSER shows them.
func (d *databases) String() string {
	if !d.limited {
		return allDatabases
	}
	var text []byte
	separator := someDatabases
	for _, n := range d.numbers {
		text = strconv.AppendInt(append(text, separator...), int64(n), 10)
		separator = ","
	}
	return string(text)
}

func (d *databases) has(number int) bool {
	_, found := slices.BinarySearch(d.numbers, number)
	return found
}

// check decides whether an invocation may use its databases; d.limited must be set. It ignores an argument that names no existing database,
// because the command itself rejects that argument.
func (d *databases) check(a *invocation) Decision {
	for i := a.spec.LastKey() + 1; a.spec.Spread.NamesDatabases && i < len(a.args); i++ {
		a.budget--
		if n, ok := a.databaseAt(i); ok && !d.has(n) {
			return Decision{DeniedDatabase, i}
		}
	}
	allowedCount, _ := slices.BinarySearch(d.numbers, a.place.Databases) // how many of the existing databases are allowed
	needsAllButLacksOne := a.spec.Spread.Scope == command.ScopeAllDatabases && allowedCount < a.place.Databases
	if needsAllButLacksOne || (usesSelected(a.spec) && !d.has(a.place.DB)) {
		return Decision{Reason: DeniedDatabase}
	}
	return Decision{}
}

// databaseAt returns the existing database that the i-th argument names. A very long argument is not parsed, but could be a valid number
// with leading zeros, so it counts as database -1, which no rule allows.
func (a *invocation) databaseAt(i int) (number int, ok bool) {
	const maxDigits = 20
	if len(a.args[i]) > maxDigits {
		return -1, true
	}
	number, err := strconv.Atoi(string(a.args[i]))
	return number, err == nil && 0 <= number && number < a.place.Databases
}

// usesSelected reports whether a command needs permission for the selected database. SELECT and SWAPDB need it only for the
// databases that they name.
func usesSelected(spec *command.Spec) bool {
	const onData = command.CatKeyspace | command.CatRead | command.CatWrite
	return spec.HasKeys() || (!spec.Spread.NamesDatabases && spec.ImpliedCategories()&onData != 0)
}
