package fsm_test

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/reply"
)

var (
	replicaCommands = flag.Int("replica.commands", testsize.Of(10_000, 20_000), "number of random commands in TestRedisAsReplica")
	replicaSeed     = flag.Uint64("replica.seed", 1, "seed of TestRedisAsReplica; it is random if this is 0, and with REDRAFT_NIGHTLY=1")
)

// TestRedisAsReplica applies random entries to a machine, and sends its replication stream to a redis-server. Both must have the same
// data again and again, and the replica must not meet a command that fails. The machine's clock is years behind, so every deadline has
// passed for the replica.
func TestRedisAsReplica(t *testing.T) {
	t.Parallel()
	seed := testsize.Of(*replicaSeed, 0)
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("repeat with -replica.seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel),
		fsm.SetParameters(fsm.Setting{Name: "lua-max-steps", Value: "20000"}, fsm.Setting{Name: "max-command-work", Value: "20000"},
			fsm.Setting{Name: "lua-max-memory", Value: "1048576"}, fsm.Setting{Name: "repl-backlog-ttl", Value: "0"}), fsm.StartReplication())
	specs := machinetest.GrowStreams(machinetest.ReplicatedCommands(l.Commands()), 1)
	specs = slices.DeleteFunc(specs, func(s *command.Spec) bool { return s.InModule() }) // Debian's server has no modules
	wrapped := machinetest.ItemWrapper{Rand: rnd, Log: l}
	entries := func(commands int) {
		for done := 0; done < commands; {
			var items [][]byte
			for range 1 + rnd.IntN(20) {
				items = append(items, logitem.Append(nil, rnd.IntN(2), withoutGaps(machinetest.ReplicatedCommand(rnd, specs))))
				done++
			}
			l.Stamp += int64(rnd.IntN(3000))
			l.Apply(nil, wrapped.Wrap(items)...)
		}
	}
	entries(1000)
	r := startReplica(t, l)
	const round = 1000
	for range *replicaCommands / round {
		l.Apply(nil, fsm.PingReplicas(), fsm.SetParameters(fsm.Setting{Name: fsm.ParamActiveExpire, Value: strconv.Itoa(rnd.IntN(2))}))
		entries(round)
		r.compare()
	}
}

// withoutGaps replaces ACKED in a trim. Redis 7.0 gets the gaps that it leaves as XDEL, and so has another max-deleted-entry-id.
// TestStreamOptionsForReplicas covers that.
func withoutGaps(args [][]byte) [][]byte {
	for i, arg := range args {
		if command.IsWord(arg, "ACKED") && (command.IsWord(args[0], "XADD") || command.IsWord(args[0], "XTRIM")) {
			args[i] = []byte("DELREF")
		}
	}
	return args
}

// A testReplica is a redis-server that gets the replication stream of a machine.
type testReplica struct {
	*testing.T
	log    *machinetest.Log
	dir    string
	client *machinetest.RedisClient
	link   net.Conn
	stream []byte // not sent yet
}

// startReplica starts a redis-server, and gives it a full sync.
func startReplica(t *testing.T, l *machinetest.Log) *testReplica {
	r := &testReplica{T: t, log: l, dir: t.TempDir()}
	r.client = machinetest.DialRedis(t, machinetest.StartRedis(t, r.dir))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	r.client.Ask("CONFIG", "SET", "repl-timeout", "3600")
	r.client.Ask("REPLICAOF", "127.0.0.1", strconv.Itoa(listener.Addr().(*net.TCPAddr).Port))
	r.link, err = listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.link.Close() })
	for in := bufio.NewReader(r.link); ; _, _ = fmt.Fprint(r.link, "+OK\r\n") {
		var request reply.Recorder
		if err := machinetest.ReadReply(in, &request); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(request.String(), "PSYNC") {
			break
		}
	}
	export, err := l.M.Export()
	if err != nil {
		t.Fatal(err)
	}
	defer export.Release()
	var file bytes.Buffer
	if err := export.Write(&file, fsm.ExportOptions{ReplicationID: export.Position.ID}); err != nil {
		t.Fatal(err)
	}
	r.stream = fmt.Appendf(nil, "+FULLRESYNC %s %d\r\n$%d\r\n%s", export.Position.ID, export.Position.Offset, file.Len(), file.Bytes())
	l.M.OnReplication(func(_ fsm.ReplicationPosition, data []byte) { r.stream = append(r.stream, data...) })
	return r
}

// compare sends what is new in the stream, and compares the replica's data with the machine's. It reads them from the replica's RDB
// file, because the replica hides keys that have expired by its clock.
func (r *testReplica) compare() {
	r.Helper()
	if _, err := r.link.Write(r.stream); err != nil {
		r.Fatal(err)
	}
	r.stream = nil
	want := fmt.Sprintf("slave_repl_offset:%d\\r", r.log.M.Replication().Offset)
	redistest.Eventually(r, "the replica to reach "+want, func() error {
		if info := r.client.Ask("INFO", "replication"); !strings.Contains(info, want) {
			return fmt.Errorf("it has %s", info)
		}
		return nil
	})
	if !strings.Contains(r.client.Ask("INFO", "stats"), `unexpected_error_replies:0\r`) {
		r.Fatalf("commands have failed on the replica: %s", regexp.MustCompile(`cmdstat_[^\\]*failed_calls=[1-9]\d*`).FindAllString(
			r.client.Ask("INFO", "commandstats"), -1))
	}
	r.client.Ask("SAVE")
	file, err := os.ReadFile(filepath.Join(r.dir, "dump.rdb"))
	theirs := machinetest.NewLog(r.T)
	if err == nil {
		err = theirs.M.Restore(bytes.NewReader(file))
	}
	if err != nil {
		r.Fatal(err)
	}
	a, b := machinetest.DescribeKeys(r.log.M), machinetest.DescribeKeys(theirs.M)
	for _, keys := range []map[string]string{a, b} {
		for key := range keys {
			if a[key] != b[key] {
				r.Fatalf("entry %d, key %s:\nthe machine has %.3000s\nthe replica has %.3000s", r.log.Index, key, a[key], b[key])
			}
		}
	}
}

func TestRedisWithoutModulesFollowsIndexes(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Apply(nil, fsm.StartReplication())
	r := startReplica(t, l)
	l.FillHashes(20)
	l.Says("OK", "FT.CREATE i PREFIX 1 doc:1 SCHEMA n NUMERIC")
	l.Says("OK", "EVAL redis.call('set','k','v');return(redis.call('ft.create','j','SCHEMA','n','TAG')) 0")
	l.Says("OK", "FT.DROPINDEX i DD")
	r.compare()
}
