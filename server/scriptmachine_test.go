package server

import (
	"fmt"
	"math/rand/v2"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// scriptMachine is a machine that executes scripts from entries.
type scriptMachine struct {
	m     *fsm.Machine
	index uint64
}

// newScriptMachine creates the machine of node i. The nodes differ in their subscribers, observers and script hooks.
func newScriptMachine(i int, table *command.Table) *scriptMachine {
	m := fsm.New()
	m.SetCommandTable(table)
	m.Deliver(func(fsm.Publication) int { return 7 * i })
	if i > 0 {
		m.Observe(func(string, bool) fsm.Observer { return func(fsm.EventClass, string, int, []byte) {} })
		m.ServeScripts(fsm.ScriptHooks{Log: func(int, string) {}})
	}
	return &scriptMachine{m: m}
}

// run calls a command from a script, with RESP2 and with RESP3, and returns both replies as text.
func (s *scriptMachine) run(args [][]byte) string {
	const source = `
		local function show(v)
			if type(v) ~= 'table' then return type(v) .. ':' .. tostring(v) end
			local parts = {}
			for k, x in pairs(v) do parts[#parts+1] = show(k) .. '=' .. show(x) end
			return '{' .. table.concat(parts, ',') .. '}'
		end
		redis.setresp(tonumber(KEYS[1]))
		return show(redis.pcall(unpack(ARGV)))`
	all := ""
	for _, protocol := range []string{"2", "3"} {
		words := append([][]byte{[]byte("eval"), []byte(source), []byte("1"), []byte(protocol)}, args...)
		var out reply.Recorder
		s.index++
		s.m.Apply(s.index, 1, 1_700_000_000_000+int64(s.index), s.index, [][]byte{fsm.ForScript("default", logitem.Append(nil, 0, words))}, []any{&out})
		all += out.String()
	}
	return all
}

// randomWords returns a random invocation of a command. It depends only on the seed.
func randomWords(seed uint64, spec *command.Spec) [][]byte {
	rnd := rand.New(rand.NewPCG(seed, 1))
	return spec.Random(rnd.IntN, func(a *usage.Argument) []byte {
		switch a.Type {
		case usage.Key:
			return fmt.Appendf(nil, "%s:%d", spec.Group, rnd.IntN(3))
		case usage.Integer, usage.UnixTime, usage.Double:
			return fmt.Append(nil, rnd.IntN(50))
		}
		return nil
	})
}
