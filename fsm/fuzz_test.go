package fsm_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// FuzzRestore restores arbitrary snapshots, as they are and without their checksum, which is hardly ever right.
// Restore must not panic. After an error the machine must be unchanged, otherwise it must be consistent.
func FuzzRestore(f *testing.F) {
	l := machinetest.NewLog(f)
	l.Ask("SET", "int", "12")
	l.Ask("SET", "text", "some text")
	l.Ask("APPEND", "raw", "3")
	l.Ask("APPEND", "raw", "4")
	l.Ask("SET", "due", "1", "EX", "100")
	l.Ask("HSET", "h", "f", "v", "n", "7")
	long := append([]string{"HSET", "large"}, "f", string(bytes.Repeat([]byte("v"), 100)))
	l.Ask(append(long, "g", "1")...)
	l.Ask("HSETEX", "timed", "EX", "100", "FIELDS", "2", "f", "v", "g", "w")
	l.Ask("HSETEX", "large timed", "EX", "100", "FIELDS", "2", "f", string(bytes.Repeat([]byte("v"), 100)), "g", "w")
	l.Ask("RPUSH", "list", "1", "two")
	l.Ask("LPUSH", "long list", "1", string(bytes.Repeat([]byte("x"), 9000)))
	l.Ask("SADD", "intset", "1", "70000")
	l.Ask("SADD", "set", "1", "two")
	l.Ask("ZADD", "z", "1", "a", "-1.5", "b", "inf", "12")
	l.Ask("ZADD", "large z", "1", "a", "2", string(bytes.Repeat([]byte("x"), 100)))
	l.Ask("XADD", "s", "1-1", "f", "v")
	l.Ask("XADD", "s", "1-2", "g", "v")
	l.Ask("XGROUP", "CREATE", "s", "group", "0")
	l.Ask("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "s", ">")
	l.Apply(nil, fsm.SetNode("id", "host:1"), fsm.TakeDigest())
	f.Add(l.Image())
	f.Add(machinetest.NewLog(f).Image())
	f.Add([]byte("REDIS0010\xff\x00\x00\x00\x00\x00\x00\x00\x00"))
	f.Add([]byte("REDIS0010\xfe\x00\x00\x01k\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, image []byte) {
		const databases = "redraft-parameter-" + fsm.ParamDatabases
		if bytes.Count(image, []byte(databases)) != bytes.Count(image, []byte(databases+"\x0216\xfa")) {
			return // a large number of databases would take too much memory
		}
		restoreDamaged(t, image)
		restoreDamaged(t, withoutChecksum(image))
	})
}

// withoutChecksum returns a file whose checksum is 0, which means that it has none.
func withoutChecksum(image []byte) []byte {
	const trailer = 8
	if len(image) < trailer {
		return image
	}
	body := image[: len(image)-trailer : len(image)-trailer]
	return append(body, make([]byte, trailer)...) // 0 means that the file has no checksum
}

// restoreDamaged restores a snapshot that may be damaged, and checks the machine after it.
func restoreDamaged(t *testing.T, image []byte) {
	m := &machinetest.Log{T: t, M: fsm.New(), Stamp: 1_700_000_000_000}
	m.Ask("SET", "before", "value")
	m.Ask("HSET", "hash", "f", "v")
	want := m.Image()
	if err := m.M.Restore(bytes.NewReader(image)); err != nil {
		if !bytes.Equal(m.Image(), want) {
			t.Fatalf("a restore that failed with %v has changed the machine", err)
		}
		return
	}
	m.Check()
	digest := m.M.DebugDigest()
	m.Restart()
	if got := m.M.DebugDigest(); got != digest {
		t.Fatalf("got digest %s, and %s after another restore", digest, got)
	}
	m.Index = m.State().Index
	if m.Index < 1<<63 {
		m.Apply(nil)
		m.Check()
	}
}

// FuzzHandlers runs random commands, some of them invalid, on two machines. Writes, and some reads as in
// transactions, are applied in entries. No command may panic, and each must write one complete reply. From time to
// time, one machine is restored from its snapshot. Both must have the same data at the end.
func FuzzHandlers(f *testing.F) {
	for seed := range uint64(6) {
		f.Add(seed, []byte("\x00\xff key"))
	}
	f.Fuzz(func(t *testing.T, seed uint64, word []byte) {
		rnd := rand.New(rand.NewPCG(seed, 10))
		d := &differential{T: t, log: machinetest.NewLog(t), commands: rnd}
		restored := machinetest.NewLog(t)
		specs := machinetest.GrowStreams(dataCommands(d.log.Commands()), 1)
		for range 300 {
			words := d.command(specs)
			if len(words) > 1 && rnd.IntN(10) == 0 {
				words[1+rnd.IntN(len(words)-1)] = string(word)
			}
			spec := d.accepted(words)
			if spec == nil {
				continue
			}
			d.log.Stamp += int64(rnd.IntN(100_000))
			restored.Stamp = d.log.Stamp
			args := make([][]byte, len(words))
			for i, w := range words {
				args[i] = []byte(w)
			}
			if spec.IsLogged() || rnd.IntN(4) == 0 {
				item := logitem.Append(nil, rnd.IntN(3), args)
				if a, b := machinetest.Replies(d.log, [][]byte{item}), machinetest.Replies(restored, [][]byte{item}); a != b &&
					!dependsOnNode(spec) {
					t.Fatalf("%.200q: got %s, the restored machine replies %s", words, a, b)
				}
				continue
			}
			readBoth(t, d.log, restored, spec, args)
			if rnd.IntN(30) == 0 {
				restored.Restart()
			}
		}
		machinetest.RequireEqual(t, d.log, restored)
		d.log.Check()
	})
}

// dependsOnNode reports whether nodes may reply differently to a command.
func dependsOnNode(spec *command.Spec) bool {
	return spec.FullName() == "object|idletime" || spec.FullName() == "object|freq"
}

// readBoth runs a read on two machines, in both protocols, and compares the replies.
func readBoth(t *testing.T, a, b *machinetest.Log, spec *command.Spec, args [][]byte) {
	t.Helper()
	for _, proto3 := range []bool{false, true} {
		var answers [2]string
		for i, l := range []*machinetest.Log{a, b} {
			out := reply.Recorder{Protocol3: proto3}
			l.M.Read(0, 7, []fsm.Call{{Spec: spec, DB: 1, Args: args, Out: &out}})
			if !out.Complete() || out.String() == "" {
				t.Fatalf("%.200q: got an incomplete reply: %s", args, out.String())
			}
			answers[i] = out.String()
		}
		if answers[0] != answers[1] && !dependsOnNode(spec) {
			t.Fatalf("%.200q: got %s, the restored machine replies %s", args, answers[0], answers[1])
		}
	}
}
