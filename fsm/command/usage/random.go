package usage

import "strings"

// Random generates arguments that match a usage line. It omits and reorders options, varies the length of lists, and
// makes counts such as numkeys agree with what they count. A server may still reject the invocation for semantic reasons.
//
// pick(n) returns a number from 0 to n-1. It is the only source of randomness, so the same numbers give the same
// result. customValue returns a value for an argument that is not a token, or nil to let Random choose by the argument's name or type. If
// customValue is nil, Random chooses all values.
func Random(args []*Argument, pick func(n int) int, customValue func(a *Argument) []byte) [][]byte {
	g := generator{pick: pick, value: customValue}
	g.keys = 1 + pick(3)
	Walk(args, "", func(a *Argument, _ string) {
		if a.Type == Key && a.Multiple && a.Optional {
			g.keys = pick(3) // as in EVAL, where numkeys may be 0
			g.keysOptional = true
		}
	})
	g.row(args, false)
	return g.out
}

// generator generates one invocation.
type generator struct {
	pick         func(n int) int
	value        func(a *Argument) []byte
	keys         int  // length of the list of keys, and of each list that has one element per key
	keysOptional bool // the list of keys may be empty
	count        int  // length of the next list if a count was written before it; else 0
	out          [][]byte
}

func (g *generator) word(w string) { g.out = append(g.out, []byte(w)) }

// row writes a sequence of arguments. Adjacent options are shuffled, unless one of them takes everything that
// follows. If afterToken is set, as after STREAMS, a list that follows the keys gets one element per key.
func (g *generator) row(args []*Argument, afterToken bool) {
	paired := false
	for len(args) > 0 {
		n := 0
		for n < len(args) && args[n].movable() {
			n++
		}
		if n < 2 {
			g.argument(args[0], paired)
			if afterToken && args[0].Type == Key && args[0].Multiple {
				paired = true
			}
			args = args[1:]
			continue
		}
		options := append([]*Argument(nil), args[:n]...)
		for i := range options {
			j := i + g.pick(n-i)
			options[i], options[j] = options[j], options[i]
			g.argument(options[i], false)
		}
		args = args[n:]
	}
}

// movable reports whether the argument is an option that may change places with other options: it begins with a token, and it is clear
// where it ends.
func (a *Argument) movable() bool {
	_, maxWords := a.words()
	if !a.Optional || !a.announced() {
		return false
	}
	hasCount := a.Args == nil && a.counted()
	return maxWords != Unbounded || a.MultipleToken || hasCount
}

// announced reports whether the argument always begins with a token.
func (a *Argument) announced() bool {
	switch {
	case a.HasToken():
		return true
	case a.Type == Block:
		return !a.Args[0].Optional && a.Args[0].announced()
	case a.Type == OneOf:
		for _, alt := range a.Args {
			if !alt.announced() {
				return false
			}
		}
		return true
	}
	return false
}

// counted reports whether the argument is repeated numkeys times.
func (a *Argument) counted() bool { return a.Name == "weight" }

// argument writes one argument, or omits it if it is optional.
func (g *generator) argument(a *Argument, paired bool) {
	isKeyList := a.Type == Key && a.Multiple
	if a.Optional && !(isKeyList && g.keysOptional) && g.pick(2) == 0 {
		return
	}
	n := 1
	switch {
	case !a.Multiple:
	case g.count > 0:
		n = g.count
		g.count = 0
	case isKeyList, a.counted(), paired, a.Type == Block && a.Args[0].Type == Key:
		n = g.keys
		if !a.Optional {
			n = max(n, 1) // only an optional list may be empty
		}
	default:
		n += g.pick(3)
	}
	for i := range n {
		repeatsToken := a.MultipleToken || a.Type == PureToken
		if a.HasToken() && (i == 0 || repeatsToken) {
			g.word(a.Token)
		}
		switch a.Type {
		case PureToken:
		case Block:
			g.row(a.Args, a.Token != "")
		case OneOf:
			alt := *a.Args[g.pick(len(a.Args))]
			alt.Optional = false
			g.argument(&alt, false)
		default:
			g.out = append(g.out, g.valueFor(a))
		}
	}
}

// valueFor returns a value for an argument.
func (g *generator) valueFor(a *Argument) []byte {
	if a.Name == "numkeys" {
		return []byte{'0' + byte(g.keys)}
	}
	if a.Name == "numfields" || a.Name == "numids" {
		g.count = 1 + g.pick(3)
		return []byte{'0' + byte(g.count)}
	}
	if g.value != nil {
		if v := g.value(a); v != nil {
			return v
		}
	}
	choices := values(a)
	return []byte(choices[g.pick(len(choices))])
}

// values returns the values to choose from for an argument, by its name or else by its type. There are only a few keys, fields and members,
// so that commands often use the same ones. The numbers include values near the limits.
func values(a *Argument) []string {
	switch a.Name {
	case "bit":
		return []string{"0", "1"}
	case "encoding":
		return []string{"u1", "u8", "i8", "u16", "i64", "u63"}
	case "operation":
		return []string{"AND", "OR", "XOR", "NOT"}
	case "yes/no":
		return []string{"yes", "no"}
	case "id", "last-id", "max_deleted_entry_id":
		return []string{"0", "0-1", "1-1", "1-2", "2-0", "5", "18446744073709551615-18446744073709551615"}
	case "latitude":
		return []string{"0", "38.115556", "-85", "51.5", "89"}
	case "longitude":
		return []string{"0", "13.361389", "-180", "179.5", "-0.12"}
	case "cursor":
		return []string{"0"}
	case "threshold":
		return []string{"0", "1", "3", "1-1"}
	case "min", "max", "start", "stop", "end":
		if a.Type == String { // a bound of scores, members or IDs
			return []string{"-", "+", "[a", "(b", "0", "1", "-inf", "+inf", "(1", "0-1"}
		}
	}
	switch a.Type {
	case Key:
		return []string{"k", "k1", "k2", "{k}3", ""}
	case Integer:
		return []string{"0", "1", "2", "3", "10", "-1", "-2", "100", "9223372036854775807", "-9223372036854775808"}
	case Double:
		return []string{"0", "1", "-1.5", "3.0e2", "0.1", "inf", "-inf", "100"}
	case Pattern:
		return []string{"*", "k*", "?", "[a-b]*", "\\*", "none"}
	case UnixTime:
		if strings.HasSuffix(a.Name, "milliseconds") {
			return []string{"1", "4102444800000", "33177117420000"}
		}
		return []string{"1", "4102444800", "33177117420"}
	}
	return []string{"a", "b", "c", "ab", "", "1", "12", "-7", "3.5", "a\x00\r\n\xff"}
}
