package scripting_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, scripting.Component(), func(l *componenttest.Log) {
		const writer, reader = "return redis.call('INCR', KEYS[1])", "return redis.call('GET', KEYS[1])"
		writerDigest, readerDigest := scripting.ScriptDigest([]byte(writer)), scripting.ScriptDigest([]byte(reader))
		l.Set("allow-scripts", "1")
		l.Do(fmt.Sprintf("SCRIPT LOAD %q", writer))
		l.Want(fmt.Sprintf("EVAL %q 1 key", writer), ":1")
		l.Want(fmt.Sprintf("EVALSHA %s 1 key", writerDigest), ":2")
		l.Apply(scripting.ForScript("default", machine.Item("EVAL", writer, "1", "key")))
		l.Want(fmt.Sprintf("EVAL_RO %q 1 key", reader), `"3"`)
		l.Apply(scripting.KeepScript([]byte(reader)))
		l.Want(fmt.Sprintf("EVALSHA_RO %s 1 key", readerDigest), `"3"`)
		l.Do(fmt.Sprintf("SCRIPT EXISTS %s", readerDigest))
		l.Do(fmt.Sprintf("SCRIPT SHOW %s", readerDigest))
		l.Do("SCRIPT HELP")
		l.Do("SCRIPT FLUSH")

		const library = `#!lua name=library
redis.register_function('increment', function(keys) return redis.call('INCR', keys[1]) end)
redis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}`
		l.Do(fmt.Sprintf("FUNCTION LOAD %q", library))
		l.Want("FCALL increment 1 key", ":4")
		l.Want("FCALL_RO one 0", ":1")
		l.Do("FUNCTION LIST WITHCODE")
		l.Do("FUNCTION HELP")
		payload, err := strconv.Unquote(l.Do("FUNCTION DUMP"))
		if err != nil {
			t.Fatal(err)
		}
		l.Do("FUNCTION DELETE library")
		l.Apply(machine.Item("FUNCTION", "RESTORE", payload))
		l.Do("FUNCTION FLUSH")

		// The server answers these itself.
		l.Fail("SCRIPT DEBUG NO")
		l.Fail("SCRIPT KILL")
		l.Fail("FUNCTION KILL")
		l.Fail("FUNCTION STATS")
	})
}
