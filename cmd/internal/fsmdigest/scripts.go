package main

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm"
)

// scriptSource returns a random script. Most scripts run the command that is passed as their arguments. Scripts that fail or run into a
// limit are rare, because reaching a limit is slow.
func (w *world) scriptSource() string {
	if w.oneIn(150) {
		return w.oneOf(
			"redis.pcall(unpack(ARGV)) local s = 'x' while true do s = s .. s end",
			"redis.pcall(unpack(ARGV)) while true do redis.call('incr', KEYS[1]) end",
			"for i = 1, 40 do redis.call('set', KEYS[1], string.rep('x', 20000)) end return redis.call('del', KEYS[1])",
			"this is not Lua",
			"redis.setresp(3) return {{big_number = '1'}, {verbatim_string = {format = 'txt', string = 'x'}}, {double = 0/0}}",
		)
	}
	return w.oneOf(
		"return redis.pcall(unpack(ARGV))",
		"return redis.call(unpack(ARGV))",
		"redis.setresp(3) return redis.pcall(unpack(ARGV))",
		"redis.call('set', KEYS[1], #ARGV) return redis.pcall(unpack(ARGV))",
		"redis.log(redis.LOG_WARNING, ARGV[1]) return {math.random(1000), redis.call('time'), redis.pcall(unpack(ARGV))}",
		"redis.pcall('select', 1) return redis.pcall(unpack(ARGV))",
		"redis.set_repl(redis.REPL_NONE) return redis.pcall(unpack(ARGV))",
		"return {redis.acl_check_cmd(unpack(ARGV)), redis.pcall(unpack(ARGV))}",
		"#!lua\nreturn redis.pcall(unpack(ARGV))",
		"#!lua flags=no-writes\nreturn redis.pcall(unpack(ARGV))",
		"#!lua flags=allow-oom,allow-cross-slot-keys\nreturn redis.pcall(unpack(ARGV))",
		"#!lua flags=no-cluster\nreturn redis.pcall(unpack(ARGV))",
	)
}

// library returns the source of a library with the functions NAME_write and NAME_read. Both run the command that is passed as their
// arguments. For a command of five words, NAME_write also counts in a variable of the library, which fails from feature level 13 on.
func library(name string) string {
	const source = `#!lua name=%[1]s
local calls = 0
redis.register_function('%[1]s_write', function(_, args)
  if #args == 5 then calls = calls + 1 end
  return {calls, redis.pcall(unpack(args))}
end)
redis.register_function{function_name = '%[1]s_read', flags = {'no-writes'}, description = 'reads',
  callback = function(_, args) return redis.pcall(unpack(args)) end}`
	return fmt.Sprintf(source, name)
}

// script returns a call of a script or a function that runs the command inner. Sometimes it replaces inner with a command from
// specialInScript.
func (w *world) script(inner invocation, readOnly bool) invocation {
	suffix := ""
	if readOnly {
		suffix = "_RO"
	}
	var c invocation
	switch w.IntN(4) {
	case 0:
		c = w.expand("FCALL" + suffix + " one_write|one_read|two_write|two_read")
	case 1:
		c = w.expand("EVALSHA" + suffix)
		c.args = append(c.args, fsm.ScriptDigest([]byte(w.scriptSource())))
	default:
		c = w.expand("EVAL" + suffix)
		c.args = append(c.args, []byte(w.scriptSource()))
	}
	c.args = append(c.args, w.words("1 <string>")...)
	if w.oneIn(50) {
		c.args[2] = []byte(w.oneOf("-1", "0", "999", "x")) // the number of keys
	}
	if w.oneIn(8) {
		inner.args = w.specialInScript()
	}
	c.args = append(c.args, inner.args...)
	return c
}

// specialInScript returns a command that is a special case in a script: the server normally handles it, or a script may be unable to call
// it.
func (w *world) specialInScript() [][]byte {
	if w.oneIn(150) {
		return w.words(w.oneOf("FLUSHDB|FLUSHALL", "SWAPDB 0 1", "FT.DROPINDEX <index>"))
	}
	return w.words(w.oneOf(
		"PING|LASTSAVE|INFO|UNKNOWN|GET|DBSIZE|RANDOMKEY",
		"PING|ECHO|INFO|SELECT keyspace|server|2|99",
		"WAIT 0|x 0|-1|x",
		"WAITAOF 0|2|x 0|-1 0|x",
		"DEBUG PROTOCOL string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false|other",
		"DEBUG SLEEP|OTHER 0|0.00001|x",
		"OBJECT|PING",
		"PING one two",
		"SCRIPT|FUNCTION FLUSH|OTHER",
		"LENGTH|STRLEN <string>", // see the values of rename-command
		"JSON.GET <json>",
	))
}

// changeScripts changes or lists the script cache or the libraries.
func changeScripts(n *node) {
	var c invocation
	switch n.IntN(10) {
	case 0, 1, 2, 3:
		c = n.expand(n.oneOf("FUNCTION LOAD", "FUNCTION LOAD REPLACE"))
		c.args = append(c.args, []byte(n.oneOf(library("one"), library("one"), library("two"), library("two"), "#!lua name=empty\n")))
	case 4:
		c = n.expand("FUNCTION RESTORE")
		c.args = append(c.args, pick(n.dice, [][]byte{n.machine.DumpFunctions(), pick(n.dice, n.payloads)}))
		c.args = append(c.args, n.words(n.oneOf("", "FLUSH|APPEND|REPLACE|OTHER"))...)
	case 5:
		c = n.expand("SCRIPT LOAD|SHOW|EXISTS")
		source := []byte(n.scriptSource())
		c.args = append(c.args, pick(n.dice, [][]byte{source, fsm.ScriptDigest(source)}))
	case 6:
		c = n.expand(n.oneOf("FUNCTION DELETE one|two", "SCRIPT|FUNCTION FLUSH", "SCRIPT|FUNCTION FLUSH ASYNC|OTHER"))
	default:
		c = n.expand(n.oneOf("FUNCTION LIST|DUMP|STATS|KILL|HELP", "FUNCTION LIST WITHCODE|LIBRARYNAME", "FUNCTION LIST LIBRARYNAME o*"))
	}
	n.propose(c.item())

	out := n.newSink()
	repeated := c.spec.IsLogged() && n.machine.AnswerRepeated(c.spec, c.args, out)
	n.record(topicReplies, "repeated", repeated, out.String())
}
