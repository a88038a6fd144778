package scripts

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/lua"
)

const (
	maxCompileSteps   = 2 * lua.StepsPerSecond // total for compiling; loaded and evaluated scripts each get this much
	maxLoadedBytes    = 16 << 20               // total size of the sources of loaded scripts
	maxEvaluatedBytes = 4 << 20                // total size of the sources of evaluated scripts
	maxEvaluated      = 500                    // number of evaluated scripts
)

// byteLimits returns the limits on the total source size of loaded scripts and of evaluated scripts that apply when s is added.
func byteLimits(s *lua.Script) (loaded, evaluated int) {
	if s.Large { // higher limits, so that a source of the maximum length fits
		return 64 << 20, 20 << 20
	}
	return maxLoadedBytes, maxEvaluatedBytes
}

// Cache is the script cache, in which EVALSHA finds scripts by their digest. The zero Cache is empty.
//
// A script is either loaded, by SCRIPT LOAD, or evaluated, by EVAL. Loaded scripts stay until the cache is emptied. Evaluated
// scripts are removed when newer ones need the room.
type Cache struct {
	byDigest  map[string]cachedScript
	loaded    scriptList
	evaluated scriptList
}

type cachedScript struct {
	*lua.Script
	loaded bool
}

// scriptList contains scripts in the order in which they were added or touched.
type scriptList struct {
	all          []*lua.Script
	bytes        int   // total size of their sources
	compileSteps int64 // instructions that compiling all of them takes
}

func (l *scriptList) add(s *lua.Script) {
	l.all = append(l.all, s)
	l.bytes += len(s.Source)
	l.compileSteps += s.CompileSteps
}

func (l *scriptList) remove(i int) *lua.Script {
	s := l.all[i]
	l.all = slices.Delete(l.all, i, i+1)
	l.bytes -= len(s.Source)
	l.compileSteps -= s.CompileSteps
	return s
}

// Find returns the script with the given digest, which may be in upper or lower case, or nil if there is none.
func (c *Cache) Find(digest []byte) *lua.Script {
	const length = 40
	if len(digest) != length {
		return nil
	}
	var lower [length]byte
	for i, b := range digest {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		lower[i] = b
	}
	return c.byDigest[string(lower[:])].Script
}

// AddLoaded adds a loaded script. It returns false if there is no room for it. If s is already cached as an evaluated script, it becomes a
// loaded script.
func (c *Cache) AddLoaded(s *lua.Script, limitSteps bool) bool {
	known := c.byDigest[s.SHA]
	if known.loaded {
		return true
	}
	maxBytes, _ := byteLimits(s)
	tooManyBytes := c.loaded.bytes+len(s.Source) > maxBytes
	tooManySteps := limitSteps && c.loaded.compileSteps+s.CompileSteps > maxCompileSteps
	if tooManyBytes || tooManySteps {
		return false
	}
	if known.Script != nil {
		c.evaluated.remove(slices.Index(c.evaluated.all, known.Script))
	}
	c.loaded.add(s)
	c.index(s, true)
	return true
}

// Excess explains why AddLoaded rejected s: it names the limit, and the total that the loaded scripts would reach with s.
func (c *Cache) Excess(s *lua.Script) string {
	if maxBytes, _ := byteLimits(s); c.loaded.bytes+len(s.Source) > maxBytes {
		return fmt.Sprintf("%d bytes, and the limit is %d", c.loaded.bytes+len(s.Source), maxBytes)
	}
	return fmt.Sprintf("%d steps to compile, and the limit is %d", c.loaded.compileSteps+s.CompileSteps, maxCompileSteps)
}

// AddEvaluated adds an evaluated script, unless the cache already contains it. It removes the oldest evaluated scripts if there
// is no room.
func (c *Cache) AddEvaluated(s *lua.Script, limitSteps bool) {
	if c.byDigest[s.SHA].Script != nil {
		return
	}
	c.evaluated.add(s)
	c.index(s, false)
	_, maxBytes := byteLimits(s)
	e := &c.evaluated
	tooManySteps := func() bool { return limitSteps && e.compileSteps > maxCompileSteps }
	for len(e.all) > maxEvaluated || e.bytes > maxBytes || tooManySteps() {
		oldest := e.remove(0)
		delete(c.byDigest, oldest.SHA)
	}
}

// Touch makes an evaluated script the last one to be removed. It ignores other scripts.
func (c *Cache) Touch(s *lua.Script) {
	if c.byDigest[s.SHA].loaded {
		return
	}
	for i, other := range slices.Backward(c.evaluated.all) { // scripts that are used often are near the end
		if other == s {
			c.evaluated.add(c.evaluated.remove(i))
			return
		}
	}
}

func (c *Cache) index(s *lua.Script, loaded bool) {
	if c.byDigest == nil {
		c.byDigest = map[string]cachedScript{}
	}
	c.byDigest[s.SHA] = cachedScript{s, loaded}
}

// Clone returns a copy that shares only the scripts, which never change.
func (c *Cache) Clone() (clone Cache) {
	for _, s := range c.loaded.all {
		clone.loaded.add(s)
		clone.index(s, true)
	}
	for _, s := range c.evaluated.all {
		clone.evaluated.add(s)
		clone.index(s, false)
	}
	return clone
}

// Counts returns the numbers of loaded and of evaluated scripts.
func (c *Cache) Counts() (loaded, evaluated int) { return len(c.loaded.all), len(c.evaluated.all) }

// Bytes returns the size of all sources.
func (c *Cache) Bytes() int { return c.loaded.bytes + c.evaluated.bytes }

// The first byte of a script in a snapshot. The source follows.
const (
	loadedMark    = 'l'
	evaluatedMark = 'e'
	lowerCaseBit  = 'a' - 'A' // cleared in the mark if lua.Script.Large is set
)

func encode(mark rune, s *lua.Script) string {
	if s.Large {
		mark &^= lowerCaseBit
	}
	return string(mark) + s.Source
}

// Encode returns the scripts as a snapshot contains them. Decode reads them one by one, in this order.
func (c *Cache) Encode() (fields []string) {
	for _, s := range c.loaded.all {
		fields = append(fields, encode(loadedMark, s))
	}
	for _, s := range c.evaluated.all {
		fields = append(fields, encode(evaluatedMark, s))
	}
	return fields
}

var errField = errors.New("it is not in the form that this version writes")

// Decode adds a script of a snapshot.
func (c *Cache) Decode(field string) error {
	if field == "" {
		return errField
	}
	mark := field[0] | lowerCaseBit
	large := field[0]&lowerCaseBit == 0
	if mark != loadedMark && mark != evaluatedMark {
		return errField
	}
	s, err := lua.CompileFor([]byte(field[1:]), lua.Limits{Large: large}, func(int64) {})
	if err != nil {
		return err
	}
	if c.byDigest[s.SHA].Script != nil {
		return errors.New("it comes twice")
	}
	if mark == evaluatedMark {
		c.evaluated.add(s) // not AddEvaluated: its limit depends on s, so it could evict scripts that the other nodes keep
		c.index(s, false)
	} else if !c.AddLoaded(s, false) {
		return errField
	}
	return nil
}
