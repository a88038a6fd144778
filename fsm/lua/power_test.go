package lua

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/reply"
)

// powers returns uses of the operator ^ and of math.pow, with their results as "%.17g". The results are the doubles
// nearest to the exact ones. Those of package math differ in some cases, depending on the CPU.
func powers() [][2]string {
	return [][2]string{
		{`return 2 ^ 0.8`, "1.7411011265922482"},
		{`local x = 2 return x ^ 0.8`, "1.7411011265922482"},
		{`local x = 0.8 return 2 ^ x`, "1.7411011265922482"},
		{`local x, y = 2, 0.8 x = x ^ y return x`, "1.7411011265922482"},
		{`return '2' ^ 0.8`, "1.7411011265922482"},
		{`return math.pow(2, 0.8)`, "1.7411011265922482"},
		{`return loadstring('return 2 ^ 0.8')()`, "1.7411011265922482"},
		{`return coroutine.wrap(function(x) return x ^ 0.8 end)(2)`, "1.7411011265922482"},
		{`return -(1 + 1) ^ (4 / 5) * 2`, "-3.4822022531844965"},
		{`local x = 2 return x ^ 0.8 ^ 1 + x ^ 0.8`, "3.4822022531844965"},
		{`return 2 ^ 3 ^ 2`, "512"},
		{`return 1 / (-0) ^ 3`, "-inf"},
		{`return 10 ^ 400`, "inf"},
		{`return (-8) ^ (1 / 3)`, "-nan"},
		{`if 2 ^ 0.8 then return 1 end`, "1"},
	}
}

// TestPowers checks that the compiler, the interpreter and the function math.pow have the same results.
func TestPowers(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	limits := ample()
	limits.Portable = true
	for _, c := range powers() {
		source := "return string.format('%.17g', (function() " + c[0] + " end)())"
		if got := eval(t, e, &fakeHost{}, limits, source); got != `"`+c[1]+`"` {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
}

// TestPowersWithoutPortable checks that without Limits.Portable the results are those of package math, as before
// feature level 2.
func TestPowersWithoutPortable(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	for _, c := range []struct {
		source string
		want   float64
	}{
		{`return 2 ^ 0.8`, math.Pow(2, 0.8)}, {`local x = 2 return x ^ 0.8`, math.Pow(2, 0.8)}, {`return '2' ^ 0.8`, math.Pow(2, 0.8)},
		{`return -(5 ^ 1.9)`, -math.Pow(5, 1.9)}, {`return math.pow(2, 0.8)`, math.Pow(2, 0.8)}, {`return math.tanh(0.3)`, math.Tanh(0.3)},
	} {
		source := "return string.format('%.17g', (function() " + c.source + " end)())"
		if got, want := eval(t, e, &fakeHost{}, ample(), source), fmt.Sprintf(`"%.17g"`, c.want); got != want {
			t.Errorf("%s: got %s, want %s", c.source, got, want)
		}
	}
	if math.Pow(2, 0.8) == elementary.Pow(2, 0.8) && math.Pow(5, 1.9) == elementary.Pow(5, 1.9) {
		t.Log("on this processor package math has the same results")
	}
}

// TestPortableStepsAndErrors checks that Limits.Portable changes neither errors and metamethods nor the number of
// steps, except for powers that the interpreter calculates. It also runs each script with all small numbers of
// steps, so that it ends at each of its steps.
func TestPortableStepsAndErrors(t *testing.T) {
	t.Parallel()
	sources := []string{
		`local x = 2 for i = 1, 5 do x = x ^ 1.01 end return 1`,
		`local t = setmetatable({}, {__pow = function(a, b) return type(a) .. type(b) end}) return (t ^ 2) .. (2 ^ t)`,
		`local x return x ^ 2`, `return 2 ^ nil`, `local t = {} return 2 ^ t.field`, `return 'a' ^ 2`,
		`if 2 ^ 0.8 then return 1 end`, `while 2 ^ 0.8 do break end return 1`, `local x = 1 return x * 2 ^ 0.8 > 1`,
	}
	for _, c := range powers() {
		sources = append(sources, c[0]+" and 1")
	}
	for _, source := range sources {
		if strings.HasPrefix(source, "if") {
			source = strings.TrimSuffix(source, " and 1")
		}
		s, err := Compile([]byte(source), true)
		if err != nil {
			t.Fatal(err)
		}
		e := NewEngine()
		run := func(steps int64, portable bool) (answer string, left int64) {
			var out reply.Recorder
			e.Run(s, Call{Host: &fakeHost{}, Limits: Limits{Steps: steps, Memory: 1 << 20, CountAll: true, Portable: portable}}, &out)
			return fmt.Sprintf("%s%d bytes", out.String(), e.memory), e.steps
		}
		const ample = 10_000
		plain, left := run(ample, false)
		portable, leftPortable := run(ample, true)
		if powers := left - leftPortable; plain != portable || powers < 0 || powers%stepsOfPower != 0 {
			t.Fatalf("%s\ngot %s, %d steps left\nwith Portable: %s, %d steps left", source, plain, left, portable, leftPortable)
		} else if powers > 0 {
			continue
		}
		for steps := range int64(400) {
			plain, left := run(steps, false)
			portable, leftPortable := run(steps, true)
			if plain != portable || left != leftPortable {
				t.Fatalf("%s\nwith %d steps: got %s, %d left\nwith Portable: %s, %d left", source, steps, plain, left, portable, leftPortable)
			}
		}
	}
}
