package lua

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// Flags are the flags in the first line of a script, "#!lua flags=…".
type Flags struct {
	Declared       bool // whether the script has that line, or the function was registered with flags
	NoWrites       bool
	AllowOOM       bool
	AllowStale     bool
	NoCluster      bool
	AllowCrossSlot bool
}

// Script is a compiled script. It is immutable and can be shared by Engines.
type Script struct {
	SHA    string // SHA-1 of the source, in hexadecimal
	Source string
	Flags  Flags
	Large  bool // whether it was compiled with Limits.Large
	code   compiledCode

	// CompileSteps is the number of steps that the compiler took to look up names and constants.
	CompileSteps int64
}

// Digest returns the SHA-1 of a source in hexadecimal, by which EVALSHA identifies it.
func Digest(source []byte) string {
	sum := sha1.New()
	for piece := range slices.Chunk(source, pieceSize) {
		sum.Write(piece)
	}
	return hex.EncodeToString(sum.Sum(make([]byte, 0, sha1.Size)))
}

// Compile compiles a script. The error contains the message for the client, without the leading code. If bounded is
// true, it rejects a source that the compiler would take too long to compile.
func Compile(source []byte, bounded bool) (*Script, error) {
	return CompileCounted(source, bounded, func(int64) {})
}

// CompileCounted is like Compile, but reports its cost. Before the compiler runs, it calls spend with the steps that looking up
// names and constants will take, which can grow with the square of their number.
func CompileCounted(source []byte, bounded bool, spend func(steps int64)) (*Script, error) {
	return CompileFor(source, Limits{CountAll: bounded}, spend)
}

// CompileFor is like CompileCounted, but follows the rules of a feature level. It reads only rules.Large and rules.CountAll, which takes
// the place of bounded.
func CompileFor(source []byte, rules Limits, spend func(steps int64)) (*Script, error) {
	flags, body, err := ParseFlags(source)
	if err != nil {
		return nil, err
	}
	s := &Script{Source: vm.Copy(source), Flags: flags, Large: rules.Large}
	s.code, err = compile(s.Source[len(source)-len(body):], "user_script", rules.Large, compileCounter(rules, func(steps int64) {
		s.CompileSteps = steps
		spend(steps)
	}))
	if err != nil {
		return nil, fmt.Errorf("Error compiling script (new function): %w", err)
	}
	s.SHA = Digest(source)
	return s, nil
}

// compileCounter returns a function for compile that passes the compiler's steps to spend, or returns an error if Limits.CountAll is set
// and there are too many steps.
func compileCounter(rules Limits, spend func(steps int64)) func(steps int) error {
	return func(steps int) error {
		if err := checkLookups(steps, rules); err != nil {
			return err
		}
		spend(int64(steps))
		return nil
	}
}

// ParseFlags parses the first line of a source if it begins with "#!". body is the source from the end of that line
// onward, so that lines keep their numbers.
func ParseFlags(source []byte) (f Flags, body []byte, err error) {
	if !bytes.HasPrefix(source, []byte("#!")) {
		return f, source, nil
	}
	end := bytes.IndexByte(source, '\n')
	if end < 0 || end > maxLargeSource {
		return f, nil, errors.New("Invalid script shebang")
	}
	words := strings.Fields(string(source[:end]))
	if words[0] != "#!lua" {
		return f, nil, errors.New("Unexpected engine in script shebang: " + words[0])
	}
	f.Declared = true
	for _, word := range words[1:] {
		list, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return f, nil, errors.New("Unknown lua shebang option: " + word)
		}
		if list == "" {
			continue
		}
		for name := range strings.SplitSeq(list, ",") {
			known := f.Set(name)
			if !known {
				return f, nil, errors.New("Unexpected flag in script shebang: " + name)
			}
		}
	}
	return f, source[end:], nil
}

// Set sets the named flag and reports whether such a flag exists.
func (f *Flags) Set(name string) bool {
	switch name {
	case "no-writes":
		f.NoWrites = true
	case "allow-oom":
		f.AllowOOM = true
	case "allow-stale":
		f.AllowStale = true
	case "no-cluster":
		f.NoCluster = true
	case "allow-cross-slot-keys":
		f.AllowCrossSlot = true
	default:
		return false
	}
	return true
}

// Names returns the names of the flags that are set, in Redis' order.
func (f Flags) Names() (names []string) {
	for _, flag := range []struct {
		name string
		set  bool
	}{
		{"no-writes", f.NoWrites}, {"allow-oom", f.AllowOOM}, {"allow-stale", f.AllowStale}, {"no-cluster", f.NoCluster},
		{"allow-cross-slot-keys", f.AllowCrossSlot},
	} {
		if flag.set {
			names = append(names, flag.name)
		}
	}
	return names
}
