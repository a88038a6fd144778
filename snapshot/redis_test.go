package snapshot

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redraftdb/redraft/fsm/redistest"
)

var rewrite = flag.Bool("rewrite", false, "write testdata/redis-7.0.15.rdb with the installed redis-server")

const dump = "dump.rdb"

// startRedis starts a redis-server on a Unix socket in dir, and stops it when the test ends. The server loads the
// dump in dir if there is one. Without an installed redis-server, the test is skipped.
func startRedis(t *testing.T, dir string, args ...string) *redis.Client {
	t.Helper()
	path, err := exec.LookPath("redis-server")
	if err != nil {
		if os.Getenv("REDRAFT_CI") != "" {
			t.Fatal("redis-server is not installed, but CI needs it")
		}
		t.Skip("redis-server is not installed: nothing to compare with")
	}
	socket := filepath.Join(dir, "s")
	server := exec.Command(path, append([]string{
		"--port", "0", "--unixsocket", socket, "--save", "", "--dir", dir, "--dbfilename", dump, "--logfile", "log",
	}, args...)...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	client := connect(socket, 0)
	t.Cleanup(func() {
		if err := errors.Join(client.Close(), server.Process.Kill()); err != nil {
			t.Error(err)
		}
		_ = server.Wait() // returns an error because the server was killed
	})
	if redistest.Poll(redistest.Timeout, func() error { return client.Ping(t.Context()).Err() }) != nil {
		log, err := os.ReadFile(filepath.Join(dir, "log"))
		t.Fatalf("redis-server does not answer; its log (%v):\n%s", err, log)
	}
	return client
}

func connect(socket string, db int) *redis.Client {
	return redis.NewClient(&redis.Options{Network: "unix", Addr: socket, DB: db, Protocol: 2, DisableIdentity: true})
}

// inDB runs commands in a database of client's server, and returns their replies.
func inDB(t *testing.T, client *redis.Client, db int, commands ...[]any) []any {
	t.Helper()
	c := connect(client.Options().Addr, db)
	defer func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}()
	replies := make([]any, len(commands))
	for i, command := range commands {
		reply, err := c.Do(t.Context(), command...).Result()
		if err != nil && !errors.Is(err, redis.Nil) {
			t.Fatalf("%.100q: %v", command, err)
		}
		replies[i] = reply
	}
	return replies
}

const library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"

// deadline is so late that no key expires during a test.
const deadline = 4102444800123

// noise returns n bytes that cannot be compressed.
func noise(n int) string {
	r := rand.New(rand.NewPCG(uint64(n), 1))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return string(b)
}

// redisItems returns the keys that populate writes to a redis-server, as its dump should contain them.
func redisItems() map[int]map[string]item {
	dbs := map[int]map[string]item{0: {}, 5: {}, 15: {}}
	text := func(key string, form Form, s string) {
		dbs[0][key] = item{Type: TypeString, ExpireMS: NoExpiry, Form: form, String: s}
	}
	for _, n := range []int64{0, -1, 127, 128, -128, -129, 32767, 32768, -32768, -32769, 1<<31 - 1, -1 << 31} {
		text(fmt.Sprint("int", n), FormInt, strconv.FormatInt(n, 10))
	}
	for _, n := range []int64{1 << 31, -1<<31 - 1, 1<<63 - 1, -1 << 63} {
		text(fmt.Sprint("int", n), FormShort, strconv.FormatInt(n, 10))
	}
	for n, form := range map[int]Form{
		0: FormShort, 1: FormShort, 44: FormShort, 63: FormShort, 64: FormWide, 16383: FormWide, 16384: FormLong, 65600: FormLong,
	} {
		text(fmt.Sprint("noise", n), form, noise(n))
	}
	for _, n := range []int{21, 40, 300, 5000, 300000} {
		text(fmt.Sprint("packed", n), FormLZF, strings.Repeat("a", n))
		text(fmt.Sprint("periodic", n), FormLZF, strings.Repeat("abc", n))
	}
	text(noise(30), FormShort, "a binary key")
	text("", FormShort, "no key")
	text("12345", FormShort, "a number for a key")
	text("deadline", FormShort, "v")
	i := dbs[0]["deadline"]
	i.ExpireMS = deadline
	dbs[0]["deadline"] = i

	small := map[string]string{"f": "v", "": "", "n": "1", "-5": "70000", "wide": noise(60), "9223372036854775807": "-1"}
	dbs[5]["small"] = item{Type: TypeHashListpack, ExpireMS: NoExpiry, Hash: small}
	dbs[5]["small deadline"] = item{Type: TypeHashListpack, ExpireMS: deadline, Hash: map[string]string{"f": strings.Repeat("v", 64)}}
	even := map[string]string{} // compressed as a whole
	for n := range 128 {
		even[fmt.Sprint("field:", n)] = fmt.Sprint(n * n * n)
	}
	dbs[5]["even"] = item{Type: TypeHashListpack, ExpireMS: NoExpiry, Hash: even}
	large := map[string]string{"": noise(20000), noise(100): strings.Repeat("a", 70000)}
	for n := range 1000 {
		large[fmt.Sprint(n)] = fmt.Sprint("value ", n)
	}
	dbs[15]["large"] = item{Type: TypeHash, ExpireMS: NoExpiry, Hash: large}
	return dbs
}

// populate writes redisItems to a redis-server.
func populate(t *testing.T, client *redis.Client) {
	t.Helper()
	inDB(t, client, 0, []any{"function", "load", library})
	for db, items := range redisItems() {
		var commands [][]any
		for key, i := range items {
			if i.Type == TypeString {
				commands = append(commands, []any{"set", key, i.String})
			} else {
				command := []any{"hset", key}
				for field, value := range i.Hash {
					command = append(command, field, value)
				}
				commands = append(commands, command)
			}
			if i.ExpireMS != NoExpiry {
				commands = append(commands, []any{"pexpireat", key, i.ExpireMS})
			}
		}
		inDB(t, client, db, commands...)
	}
}

// checkDump checks that a dump contains redisItems, and returns what it contains.
func checkDump(t *testing.T, path string) *file {
	t.Helper()
	in, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = in.Close() }() // only read
	if err := Verify(in); err != nil {
		t.Errorf("Verify: %v", err)
	}
	if _, err := in.Seek(0, 0); err != nil {
		t.Fatal(err)
	}
	f, err := read(NewReader(in, Limits{}))
	if err != nil {
		t.Fatal(err)
	}
	for db, items := range redisItems() {
		if len(f.DBs[db]) != len(items) || f.Keys[db] != uint64(len(items)) {
			t.Errorf("database %d: got %d keys, and %d in RESIZEDB, want %d", db, len(f.DBs[db]), f.Keys[db], len(items))
		}
		for key, want := range items {
			if got := f.DBs[db][key]; !got.equal(want) {
				t.Errorf("database %d, key %q: got %.200v, want %.200v", db, key, fmt.Sprint(got), fmt.Sprint(want))
			}
		}
	}
	if !slices.Equal(f.Functions, []string{library}) {
		t.Errorf("got functions %q", f.Functions)
	}
	if f.Expires[0] != 1 || f.Expires[5] != 1 || f.Expires[15] != 0 {
		t.Errorf("got keys with a deadline, by database: %v", f.Expires)
	}
	if f.Aux["redis-bits"] != "64" || f.Aux["redis-ver"] == "" {
		t.Errorf("got AUX fields %v", f.Aux)
	}
	return f
}

// TestStoredDump reads the dump of Redis 7.0.15 in testdata.
func TestStoredDump(t *testing.T) {
	t.Parallel()
	path := filepath.Join("testdata", "redis-7.0.15.rdb")
	if *rewrite {
		dir := t.TempDir()
		client := startRedis(t, dir)
		populate(t, client)
		inDB(t, client, 0, []any{"save"})
		b, err := os.ReadFile(filepath.Join(dir, dump))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, b, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	checkDump(t, path)
}

// TestReadDumps reads dumps that redis-server writes with different settings.
func TestReadDumps(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name string
		args []string
		idle bool // the dump contains the time since the last access
		freq bool // the dump contains access frequencies
	}{
		{name: "plain"},
		{name: "without checksum", args: []string{"--rdbchecksum", "no"}},
		{name: "lru", args: []string{"--maxmemory-policy", "allkeys-lru"}, idle: true},
		{name: "lfu", args: []string{"--maxmemory-policy", "allkeys-lfu"}, freq: true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			client := startRedis(t, dir, test.args...)
			populate(t, client)
			inDB(t, client, 0, []any{"save"})
			f := checkDump(t, filepath.Join(dir, dump))
			i := f.DBs[0]["deadline"]
			if i.Idle >= 0 != test.idle || i.Freq >= 0 != test.freq {
				t.Errorf("got idle time %d and frequency %d", i.Idle, i.Freq)
			}
		})
	}
}

// writerFile returns a file with every encoding that Writer has, and with some that only old servers wrote.
func writerFile(t *testing.T) []byte {
	all, _ := elements()
	if len(all)%2 != 0 {
		all = all[1:]
	}
	texts := make([]string, len(all))
	for i, e := range all {
		texts[i] = fmt.Sprint(e)
	}
	return writeFile(t, func(w *Writer) {
		w.Aux("redraft-format", []byte("1"))
		w.Aux("redraft-blob", []byte(noise(100000)))
		w.Function([]byte(library))
		w.SelectDB(0)
		w.ResizeDB(7, 1)
		w.Key(TypeString, []byte("int"))
		w.Int(-300)
		w.Key(TypeString, []byte("wide int"))
		w.Int(1 << 40)
		w.Key(TypeString, []byte("embstr"))
		w.String([]byte("short"))
		w.ExpireMS(deadline)
		w.Key(TypeString, []byte("raw"))
		w.WideString([]byte("short"))
		w.Key(TypeString, []byte(noise(20)))
		w.String([]byte("a binary key"))
		for _, n := range edges {
			w.Key(TypeString, fmt.Append(nil, "s", n))
			w.String([]byte(noise(n)))
		}
		w.SelectDB(7)
		w.Key(TypeHash, []byte("plain"))
		w.Length(uint64(len(texts) / 2))
		for i, s := range texts {
			if n, ok := all[i].(int); ok {
				w.Int(int64(n))
			} else {
				w.WideString([]byte(s))
			}
		}
		w.Key(TypeHashListpack, []byte("listpack"))
		w.String(listpackOf(all...))
		w.Key(TypeHashZiplist, []byte("ziplist"))
		w.String(ziplistOf(all...))
		w.Key(TypeHashZipmap, []byte("zipmap"))
		w.String(zipmapOf(texts...))
	})
}

// TestRedisReadsFile checks that redis-check-rdb accepts a file of Writer, and that redis-server loads the same
// data from it as Reader.
func TestRedisReadsFile(t *testing.T) {
	t.Parallel()
	b := writerFile(t)
	f, err := readBytes(b)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	path := filepath.Join(dir, dump)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	// With these limits, Redis keeps each hash in a listpack.
	client := startRedis(t, dir, "--hash-max-listpack-entries", "1000", "--hash-max-listpack-value", "100000")
	if out, err := exec.Command("redis-check-rdb", path).CombinedOutput(); err != nil || !strings.Contains(string(out), "Checksum OK") {
		t.Errorf("redis-check-rdb: %v\n%s", err, out)
	}
	for db, items := range f.DBs {
		if n := inDB(t, client, db, []any{"dbsize"})[0]; n != int64(len(items)) {
			t.Errorf("database %d: got %v keys, want %d", db, n, len(items))
		}
		for key, want := range items {
			got := inDB(t, client, db, []any{"pexpiretime", key}, []any{"type", key})
			if got[0] != want.ExpireMS || !strings.HasPrefix(want.Type.String(), got[1].(string)+" ") {
				t.Errorf("key %q: got deadline and type %v, want %+.100v", key, got, want)
			}
			if want.Type == TypeString {
				if got := inDB(t, client, db, []any{"get", key}); got[0] != want.String {
					t.Errorf("key %q: got %.100q, want %.100q", key, got, want.String)
				}
			} else if got := hgetall(t, client, db, key); !maps.Equal(got, want.Hash) || len(got) == 0 {
				t.Errorf("key %q: got %.300q, want %.300q", key, fmt.Sprint(got), fmt.Sprint(want.Hash))
			}
		}
	}
	replies := inDB(t, client, 0, []any{"object", "encoding", "int"}, []any{"object", "encoding", "wide int"},
		[]any{"object", "encoding", "embstr"}, []any{"fcall", "f", 0})
	if !slices.Equal(replies, []any{"int", "int", "embstr", int64(1)}) {
		t.Errorf("got encodings and function's reply %v", replies)
	}
}

func hgetall(t *testing.T, client *redis.Client, db int, key string) map[string]string {
	t.Helper()
	got := map[string]string{}
	pairs, ok := inDB(t, client, db, []any{"hgetall", key})[0].([]any)
	if !ok {
		t.Fatalf("HGETALL did not return an array")
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		got[pairs[i].(string)] = pairs[i+1].(string)
	}
	return got
}

// rounds returns how many rounds a random test plays: all with REDRAFT_NIGHTLY=1, and otherwise a quarter.
func rounds(all int) int {
	if os.Getenv("REDRAFT_NIGHTLY") == "1" {
		return all
	}
	return all / 4
}
