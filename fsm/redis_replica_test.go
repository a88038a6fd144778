package fsm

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

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/stream"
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
	l := newLog(t)
	l.apply(nil, SetLevel(NewestLevel), SetParameters(Setting{paramLuaSteps, "20000"}, Setting{paramWork, "20000"},
		Setting{paramLuaMemory, "1048576"}, Setting{paramBacklogTTL, "0"}), StartReplication())
	specs := growStreams(replicatedCommands(l.m.table), 1)
	specs = slices.DeleteFunc(specs, func(s *command.Spec) bool { return s.InModule() }) // Debian's server has no modules
	wrapped := wrapper{rnd: rnd, l: l}
	entries := func(commands int) {
		for done := 0; done < commands; {
			var items [][]byte
			for range 1 + rnd.IntN(20) {
				items = append(items, logitem.Append(nil, rnd.IntN(2), withoutGaps(replicatedCommand(rnd, specs))))
				done++
			}
			l.stamp += int64(rnd.IntN(3000))
			l.apply(nil, wrapped.wrap(items)...)
		}
	}
	entries(1000)
	r := startReplica(t, l)
	const round = 1000
	for range *replicaCommands / round {
		l.apply(nil, PingReplicas(), SetParameters(Setting{ParamActiveExpire, strconv.Itoa(rnd.IntN(2))}))
		entries(round)
		r.compare()
	}
}

// withoutGaps replaces ACKED in a trim. Redis 7.0 gets the gaps that it leaves as XDEL, and so has another max-deleted-entry-id.
// TestStreamOptionsForReplicas covers that.
func withoutGaps(args [][]byte) [][]byte {
	for i, arg := range args {
		if command.IsWord(arg, "ACKED") && isOneOf(args[0], "XADD", "XTRIM") {
			args[i] = []byte("DELREF")
		}
	}
	return args
}

// replicatedCommands returns the commands of writes, and the subcommands of XGROUP.
func replicatedCommands(table *command.Table) []*command.Spec {
	xgroup, _ := table.Lookup([][]byte{[]byte("xgroup")})
	pfcount, _ := table.Lookup([][]byte{[]byte("pfcount"), nil})
	return append(slices.DeleteFunc(slices.Concat(writes(table), xgroup.Sub), func(s *command.Spec) bool { return !s.IsLogged() }), pfcount)
}

// replicatedCommand is randomCommand with so few keys and fields that most commands change something, and with deadlines that are near.
func replicatedCommand(rnd *rand.Rand, specs []*command.Spec) [][]byte {
	if rnd.IntN(4) == 0 {
		return randomCommand(rnd, specs)
	}
	spec := specs[rnd.IntN(len(specs))]
	return spec.Random(rnd.IntN, func(a *usage.Argument) []byte {
		if spec.Group == "stream" {
			if arg := streamArgument(rnd, spec, a); arg != nil {
				return arg
			}
		}
		switch {
		case a.Type == usage.Key:
			key := randomArgument(rnd, spec, a)
			return fmt.Appendf(key[:bytes.IndexByte(key, ':')+1], "%d", rnd.IntN(6))
		case a.Type == usage.UnixTime, strings.HasSuffix(a.Name, "seconds"):
			return soonTime(rnd, a.Name)
		case a.Name == "field":
			return fmt.Appendf(nil, "field:%d", rnd.IntN(8))
		}
		return randomArgument(rnd, spec, a)
	})
}

// A testReplica is a redis-server that gets the replication stream of a machine.
type testReplica struct {
	*testing.T
	log    *testLog
	dir    string
	client *redisClient
	link   net.Conn
	stream []byte // not sent yet
}

// startReplica starts a redis-server, and gives it a full sync.
func startReplica(t *testing.T, l *testLog) *testReplica {
	r := &testReplica{T: t, log: l, dir: t.TempDir()}
	r.client = dialRedis(t, startRedis(t, r.dir))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	r.client.ask("CONFIG", "SET", "repl-timeout", "3600")
	r.client.ask("REPLICAOF", "127.0.0.1", strconv.Itoa(listener.Addr().(*net.TCPAddr).Port))
	r.link, err = listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.link.Close() })
	for in := bufio.NewReader(r.link); ; _, _ = fmt.Fprint(r.link, "+OK\r\n") {
		var request reply.Recorder
		if err := readReply(in, &request); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(request.String(), "PSYNC") {
			break
		}
	}
	export, err := l.m.Export()
	if err != nil {
		t.Fatal(err)
	}
	defer export.Release()
	var file bytes.Buffer
	if err := export.Write(&file, ExportOptions{ReplicationID: export.Position.ID}); err != nil {
		t.Fatal(err)
	}
	r.stream = fmt.Appendf(nil, "+FULLRESYNC %s %d\r\n$%d\r\n%s", export.Position.ID, export.Position.Offset, file.Len(), file.Bytes())
	l.m.OnReplication(func(_ ReplicationPosition, data []byte) { r.stream = append(r.stream, data...) })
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
	want := fmt.Sprintf("slave_repl_offset:%d\\r", r.log.m.Replication().Offset)
	redistest.Eventually(r, "the replica to reach "+want, func() error {
		if info := r.client.ask("INFO", "replication"); !strings.Contains(info, want) {
			return fmt.Errorf("it has %s", info)
		}
		return nil
	})
	if !strings.Contains(r.client.ask("INFO", "stats"), `unexpected_error_replies:0\r`) {
		r.Fatalf("commands have failed on the replica: %s", regexp.MustCompile(`cmdstat_[^\\]*failed_calls=[1-9]\d*`).FindAllString(
			r.client.ask("INFO", "commandstats"), -1))
	}
	r.client.ask("SAVE")
	file, err := os.ReadFile(filepath.Join(r.dir, "dump.rdb"))
	theirs := newLog(r.T)
	if err == nil {
		err = theirs.m.Restore(bytes.NewReader(file))
	}
	if err != nil {
		r.Fatal(err)
	}
	a, b := describeKeys(r.log.m), describeKeys(theirs.m)
	for _, keys := range []map[string]string{a, b} {
		for key := range keys {
			if a[key] != b[key] {
				r.Fatalf("entry %d, key %s:\nthe machine has %.3000s\nthe replica has %.3000s", r.log.index, key, a[key], b[key])
			}
		}
	}
}

// describeKeys returns a description of each key of a machine, expired or not. It leaves out what replicas are not told: encodings,
// deadlines of fields, and when consumers were seen.
func describeKeys(m *Machine) map[string]string {
	all := map[string]string{}
	for number, db := range m.state.Databases {
		db.Each(func(ref keyspace.Ref) {
			all[fmt.Sprintf("%q of database %d", db.Key(ref), number)] = fmt.Sprintf("deadline %d, %s", ref.Deadline(), describeValue(db, ref))
		})
	}
	return all
}

func describeValue(db *keyspace.Database, ref keyspace.Ref) string {
	var parts []string
	switch ref.Type() {
	case keyspace.TypeHash:
		h := db.HashAt(ref)
		h.Each(func(field, v value.Value) bool {
			parts = append(parts, fmt.Sprintf("%q=%q", field, v))
			return true
		})
		slices.Sort(parts)
		return strings.Join(parts, " ")
	case keyspace.TypeStream:
		s := db.StreamAt(ref)
		parts = append(parts, fmt.Sprint(s.Len(), s.FirstID, s.LastID, s.MaxDeletedID, s.EntriesAdded))
		s.EachGroup(func(g *stream.Group) {
			parts = append(parts, fmt.Sprint("group ", g.Name(), g.LastID, g.EntriesRead))
			g.EachConsumer(func(c *stream.Consumer) { parts = append(parts, c.Name()) })
			g.EachPending(nil, stream.ID{}, func(p stream.Pending) bool {
				parts = append(parts, fmt.Sprint(p.ID, p.Consumer(), p.DeliveryTime, p.DeliveryCount))
				return true
			})
		})
	}
	return fmt.Sprintf("digest %x %s", db.DigestValue(ref), parts)
}
