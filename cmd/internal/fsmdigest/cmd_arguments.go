package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
)

// key returns one of the few keys for a command group, such as "list". The key nearly always has the current hash tag, and a value of the
// type that the group's commands expect.
func (w *world) key(group string) string {
	switch {
	case group == "generic" || group == "server" || w.oneIn(50):
		group = w.oneOf("string", "hash", "list", "set", "sorted-set", "stream", "json", "bloom", "queue",
			"cuckoo", "cms", "topk", "tdigest", "timeseries", "vectorset", "suggestions")
	case group == "bitmap":
		group = "string"
	case group == "search": // the only search commands with a key
		group = "suggestions"
	}
	tag := w.tag
	if w.oneIn(100) {
		tag = w.randomTag()
	}
	return "{" + tag + "}" + group + w.oneOf(":0", ":1")
}

// argument returns a random argument for a command, or nil if command.Spec.Random should choose it. Numbers are small, because feature
// level 0 does not limit the work of a command.
func (w *world) argument(spec *command.Spec, a *usage.Argument) []byte {
	if a.Name == "serialized-value" {
		return pick(w.dice, w.payloads)
	}
	var text string
	switch {
	case a.Type == usage.Key:
		text = w.key(spec.Group)
	case spec.InModule():
		text = w.moduleArgument(spec, a)
	case spec.Group == "stream":
		text = w.streamArgument(a)
	}
	if text == "" {
		text = w.plainArgument(a)
	}
	if text == "" {
		return nil
	}
	return []byte(text)
}

// plainArgument returns an argument that suits any data type, or "" to leave the choice to the caller.
func (w *world) plainArgument(a *usage.Argument) string {
	switch a.Name {
	case "bit", "cursor":
		return ""
	case "unix-time-milliseconds":
		return strconv.FormatInt(w.now+w.Int64N(8000), 10)
	case "milliseconds", "ttl":
		return strconv.Itoa(w.IntN(8000))
	case "field":
		return "field:" + strconv.Itoa(w.IntN(6))
	case "member", "element", "pivot":
		return w.oneOf("", "member:") + strconv.Itoa(w.IntN(12))
	case "value":
		if a.Type == usage.String && w.oneIn(10) {
			return strings.Repeat("v", w.IntN(200))
		}
	}
	switch a.Type {
	case usage.UnixTime:
		return strconv.FormatInt(w.now/1000+w.Int64N(9), 10)
	case usage.Integer:
		return strconv.Itoa(w.IntN(10) - 2)
	}
	return ""
}

// streamArgument is like plainArgument, but for the commands on streams.
func (w *world) streamArgument(a *usage.Argument) string {
	switch a.Name {
	case "group", "groupname":
		return w.oneOf("g0", "g0", "g1")
	case "consumer", "consumername":
		return w.oneOf("c0", "c1")
	case "id", "last-id", "stream-id":
		return w.oneOf("0", "1-"+strconv.Itoa(w.IntN(8)), "1-"+strconv.Itoa(w.IntN(8)), "$", ">")
	case "start":
		return w.oneOf("-", "0", "(1-1")
	case "end":
		return w.oneOf("+", "1-5")
	case "min-idle-time":
		return w.oneOf("0", "500")
	}
	return ""
}

// moduleArgument is like plainArgument, but for the commands of modules.
func (w *world) moduleArgument(spec *command.Spec, a *usage.Argument) string {
	switch a.Name {
	case "path":
		return w.oneOf("$", "$..n", "$.list", ".list", "$.list[*]", "$.list[0].n", "$.list[0].on", "$.list[1].text", "$.list[?(@.n>1)].text")
	case "value", "json":
		return w.oneOf("1", "2.5", `"text"`, "null", "[]", document(1))
	case "error_rate", "error-rate", "error":
		return w.oneOf("0.01", "0.5")
	case "capacity":
		return w.oneOf("1", "1000")
	case "query":
		return w.oneOf("*", "two", "tw*", "-two", "@n:[0 5]")
	case "index":
		if !spec.HasKeys() {
			return w.indexName()
		}
	}
	return ""
}

// indexName returns the name or the alias of a search index, which may not exist.
func (w *world) indexName() string {
	return w.oneOf("hashes", "hashes", "documents", "vectors", "alias")
}

// document returns a JSON document with the given number of objects. The paths that moduleArgument returns match parts of it.
func document(objects int) string {
	return fmt.Sprintf(`{"list":[%s1]}`, strings.Repeat(`{"n":2,"on":true,"text":"two"},`, objects))
}
