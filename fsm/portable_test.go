package fsm_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestPortableResults calculates with all mathematical functions in a script and in a library, and compares the
// digest of the results with a known one, because all processors must have the same results. It does this again in
// a process that does not use the processor's fused multiply-add instructions (FMA).
func TestPortableResults(t *testing.T) {
	t.Parallel()
	const want = "af4c74b922a8c392f16012f060b0e63715f2616b"
	if os.Getenv("REDRAFT_NO_FMA") == "" {
		child := exec.Command(os.Args[0], "-test.run", "^TestPortableResults$")
		child.Env = append(os.Environ(), "REDRAFT_NO_FMA=1", "GODEBUG=cpu.fma=off")
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("without FMA: %v\n%s", err, out)
		}
	}
	const compute = `for i = 1, 300 do
		local x, all = i / 7, {}
		for _, name in ipairs({'exp', 'log', 'log10', 'sin', 'cos', 'tan', 'atan', 'sinh', 'cosh', 'tanh'}) do all[#all + 1] = math[name](x) end
		for _, f in ipairs({math.asin(i / 300), math.acos(i / 300), math.atan2(i, 7), math.pow(x, 0.3), x ^ 0.3, 2 ^ 0.8}) do all[#all + 1] = f end
		for _, f in ipairs(all) do redis.call('rpush', KEYS[1], string.format('%.17g', f)) end
	end`
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	l.Apply(nil, fsm.ForScript("default", machine.Item("EVAL", compute, "1", "script")))
	l.Apply(nil, machine.Item("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function(KEYS) "+compute+" end)"))
	l.Apply(nil, fsm.ForScript("default", machine.Item("FCALL", "f", "1", "function")))
	for _, key := range []string{"script", "function"} {
		if got := l.M.DebugDigestValue(0, []byte(key)); got != want {
			t.Errorf("results of the %s: got digest %s, want %s", key, got, want)
		}
	}
}
