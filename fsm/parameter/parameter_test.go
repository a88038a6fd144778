package parameter

import (
	"errors"
	"strings"
	"testing"
)

// TestNormalize checks how values of each kind of parameter are written, and the errors for invalid ones.
func TestNormalize(t *testing.T) {
	t.Parallel()
	const notInt, notMemory = "argument couldn't be parsed into an integer", "argument must be a memory value"
	enum := Spec{Kind: Enum, Values: []string{"lan", "wan"}}
	number := Spec{Kind: Int, Min: -1, Max: 10}
	memory := Spec{Kind: Memory, Min: 1, Max: 1 << 40}
	octal := Spec{Kind: Octal}
	constant := Spec{Kind: Bool, Accepted: []string{"yes"}, Reason: "there is a log"}
	words := Spec{Default: "a b", Flags: Partial, Check: func(s string) (string, error) {
		if strings.Contains(s, "x") {
			return "", errors.New("no x")
		}
		return strings.ToUpper(s), nil
	}}
	for _, c := range []struct {
		spec              Spec
		value, want, fail string
	}{
		{Spec{}, "Any \n text", "Any \n text", ""},
		{Spec{Kind: Bool}, "YES", "yes", ""},
		{Spec{Kind: Bool}, "true", "", "argument must be 'yes' or 'no'"},
		{number, "007", "7", ""},
		{number, "-1", "-1", ""},
		{number, "11", "", "argument must be between -1 and 10 inclusive"},
		{number, "1k", "", notInt},
		{number, "", "", notInt},
		{memory, "1k", "1000", ""},
		{memory, "1Kb", "1024", ""},
		{memory, "2gB", "2147483648", ""},
		{memory, "7b", "7", ""},
		{memory, "0", "", "argument must be between 1 and 1099511627776 inclusive"},
		{memory, "-1", "", notMemory},
		{memory, "1kk", "", notMemory},
		{memory, "9999999999gb", "", notMemory},
		{enum, "WAN", "wan", ""},
		{enum, "man", "", "argument(s) must be one of the following: lan, wan"},
		{octal, "0755", "755", ""},
		{octal, "1000", "", "argument couldn't be parsed as an octal number"},
		{constant, "Yes", "yes", ""},
		{constant, "no", "no", "only 'yes' is true of this server: there is a log"},
		{words, "c", "A B C", ""},
		{words, "x", "", "no x"},
	} {
		got, err := c.spec.Normalize(c.value)
		if text := ""; err != nil {
			text = err.Error()
			if text != c.fail {
				t.Errorf("%q: error %q, want %q", c.value, text, c.fail)
			}
		} else if got != c.want || c.fail != "" {
			t.Errorf("%q: got %q, want %q and error %q", c.value, got, c.want, c.fail)
		}
	}
	if got, err := words.Update("y", "z"); got != "Y Z" || err != nil {
		t.Errorf("Update: got %q, error %v, want \"Y Z\"", got, err)
	}
}

// TestNamed checks that names and aliases match in upper and lower case, but not partially.
func TestNamed(t *testing.T) {
	t.Parallel()
	s := Spec{Name: "join", Aliases: []string{"replicaof"}, Flags: Immutable | AliasMultiArg}
	if !s.Named("Join") || !s.Named("REPLICAOF") || s.Named("replica") {
		t.Error("Named: want a match for join and replicaof in any case, and none for replica")
	}
	if !s.Is(Immutable) || s.Is(Immutable|Hidden) {
		t.Error("Is returns true only if all flags are set")
	}
}
