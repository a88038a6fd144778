package machine_test

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

const (
	errScriptUnknown = "ERR Unknown Redis command called from script"
	errScriptArity   = "ERR Wrong number of args calling Redis command from script"
)

// TestFeatureLevel raises the feature level. It must be in snapshots, and change their format, so that earlier
// versions refuse them.
func TestFeatureLevel(t *testing.T) {
	t.Parallel()
	m := fsm.New()
	formatOf := func() string {
		var b bytes.Buffer
		write, release, err := m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		if err := write(&b); err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(b.String(), "redraft-format")
		n := fsm.New()
		if err := n.Restore(&b); err != nil {
			t.Fatal(err)
		}
		if a, _ := m.FeatureLevels(); a != machinetest.Core(n).Level() {
			t.Fatalf("got level %d, but %d after a restore", a, machinetest.Core(n).Level())
		}
		return rest[:1+rest[0]]
	}
	m.Apply(1, 1, 1, 1, nil, nil)
	if got := formatOf(); got != "\x011" { // the string and its length
		t.Errorf("got format %x before the level was raised", got)
	}
	for i, level := range []uint64{fsm.NewestLevel, 0} { // the second is an entry that was delayed
		m.Apply(uint64(2+i), 1, 1, 1, [][]byte{fsm.SetLevel(level)}, nil)
		if got, newest := m.FeatureLevels(); got != fsm.NewestLevel || newest != fsm.NewestLevel {
			t.Errorf("got level %d of %d", got, newest)
		}
	}
	if got := formatOf(); got != "\x02"+strconv.Itoa(1+fsm.NewestLevel) {
		t.Errorf("got format %x after the level was raised", got)
	}
}

// TestUnknownLevelStops checks that a feature level that this version does not know is not accepted for the log,
// and that the machine stops if the log contains it.
func TestUnknownLevelStops(t *testing.T) {
	t.Parallel()
	m := fsm.New()
	item := fsm.SetLevel(fsm.NewestLevel + 1)
	if m.CheckItem(item) == nil {
		t.Error("CheckItem accepts an unknown feature level")
	}
	defer func() {
		if cause, ok := recover().(machine.NewerVersion); !ok || !strings.Contains(cause.Error(), "start this node with the version") {
			t.Errorf("stopped with %q, want a text about the version to start", string(cause))
		}
	}()
	m.Apply(1, 1, 1, 1, [][]byte{item}, nil)
	t.Error("an unknown feature level was applied")
}

// withoutLevel lists the commands that every version can execute. It does not grow.
const withoutLevel = `
append bitcount bitfield bitfield_ro bitop bitpos blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin copy
dbsize decr decrby del dump eval eval_ro evalsha evalsha_ro exists expire expireat expiretime fcall fcall_ro flushall
flushdb function|delete function|dump function|flush function|kill function|list function|load function|restore
function|stats geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch
geosearchstore get getbit getdel getex getrange getset hdel hexists hexpire hexpireat hexpiretime hget hgetall hgetdel
hgetex hincrby hincrbyfloat hkeys hlen hmget hmset hpersist hpexpire hpexpireat hpexpiretime hpttl hrandfield hscan hset
hsetex hsetnx hstrlen httl hvals incr incrby incrbyfloat keys lcs lindex linsert llen lmove lmpop lpop lpos lpush lpushx
lrange lrem lset ltrim memory|usage mget move mset msetnx object|encoding object|refcount object|idletime object|freq
persist pexpire pexpireat pexpiretime pfadd pfcount pfdebug pfmerge psetex pttl publish randomkey redraft-blocking
redraft-deluser redraft-digest redraft-drop redraft-evict redraft-forget redraft-keep-script redraft-level redraft-node
redraft-parameters redraft-script redraft-transaction redraft-unblock redraft-user redraft-users rename renamenx restore
restore-asking rpop rpoplpush rpush rpushx sadd scan scard script|debug script|exists script|flush script|kill
script|load sdiff sdiffstore set setbit setex setnx setrange sinter sintercard sinterstore sismember smembers smismember
smove sort sort_ro spop spublish srandmember srem sscan strlen substr sunion sunionstore swapdb touch ttl type unlink
xack xadd xautoclaim xclaim xdel xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid
xinfo|consumers xinfo|groups xinfo|stream xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim zadd zcard zcount
zdiff zdiffstore zincrby zinter zintercard zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange
zrangebylex zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore zrevrange zrevrangebylex
zrevrangebyscore zrevrank zscan zscore zunion zunionstore
function function|help memory memory|help object object|help script script|help xgroup xgroup|help xinfo xinfo|help`

// TestNewCommandsHaveLevel: nodes of an earlier version stop at an entry with a command that they do not know. So a command that is
// not in the first list may only be used from a feature level on.
func TestNewCommandsHaveLevel(t *testing.T) {
	t.Parallel()
	old := strings.Fields(withoutLevel)
	check := func(s *command.Spec) {
		if !slices.Contains(old, s.FullName()) && (s.Level == 0 || s.Level > fsm.NewestLevel) {
			t.Errorf("%s: its Level is %d; set it to the feature level that introduces the command (level.go)", s.FullName(), s.Level)
		}
	}
	for _, s := range machinetest.Core(fsm.New()).Commands().All() {
		check(s)
		for _, sub := range s.Sub {
			check(sub)
		}
	}
}

// TestCommandLevel: scripts can call a command from its feature level on.
func TestCommandLevel(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.OwnSpec("getdel").Level = fsm.NewestLevel
	l.Ask("SET", "k", "v")
	for _, want := range []string{"-ERR Unknown Redis command called from script", `"v"`} {
		if got := l.Ask("EVAL", "return redis.call('getdel', 'k')", "0"); !strings.HasPrefix(got, want) {
			t.Errorf("at level %d: %s, want %s", l.Core().Level(), got, want)
		}
		l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	}
}

// TestContainerLevel: below the feature level of a container, scripts get the same error for everything in it, as from a version
// that does not have the container.
func TestContainerLevel(t *testing.T) {
	t.Parallel()
	table, err := command.NewTable(append(fsm.Commands(), &command.Spec{Name: "new", Group: "generic", Since: "7.0.0", Summary: "A container",
		Level: fsm.NewestLevel, Sub: []*command.Spec{
			{Name: "sub", Since: "7.0.0", Summary: "A command", Complexity: "O(1)", Flags: command.ReadOnly,
				Handler: machine.Handler(func(ctx *machine.Context) { ctx.Out.Status("OK") })},
			command.HelpSub("7.0.0", call.Handler(call.Help)),
		}})...)
	if err != nil {
		t.Fatal(err)
	}
	l := machinetest.NewLog(t)
	l.M.SetCommandTable(table)
	calls := []string{"'new'", "'new', 'sub'", "'new', 'help'"}
	for _, want := range [][]string{
		{errScriptUnknown, errScriptUnknown, errScriptUnknown},
		{errScriptArity, "OK", call.ErrScriptForbidden},
	} {
		for i, words := range calls {
			if got := l.Ask("EVAL", "return redis.call("+words+")", "0"); !strings.HasPrefix(got[1:], want[i]) {
				t.Errorf("redis.call(%s) at level %d: %s, want %s", words, l.Core().Level(), got, want[i])
			}
		}
		l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	}
}

// TestLoopOverArguments runs a numeric for loop whose bounds are strings, as the arguments of scripts are.
func TestLoopOverArguments(t *testing.T) {
	t.Parallel()
	const script = "local sum = 0 for i = ARGV[1], ARGV[2], ARGV[3] do sum = sum + i end return sum"
	for _, c := range []struct {
		level       uint64
		limit, want string
	}{
		{call.LevelMigration, "7", ":16"},
		{call.LevelMigration, " 0x7 ", ":16"},
		{call.LevelMigration, "seven", "'for' limit must be a number"},
		{call.LevelFailover, "7", "'for' initial value must be a number"},
	} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(c.level))
		if got := l.Ask("EVAL", script, "0", "1", c.limit, "2"); !strings.Contains(got, c.want) {
			t.Errorf("level %d, limit %q: got %s, want %s", c.level, c.limit, got, c.want)
		}
	}
}

// TestLibraryOfValkey loads a library that only level 4 accepts. It must also be loaded from a snapshot.
func TestLibraryOfValkey(t *testing.T) {
	t.Parallel()
	const source = "#!lua name=l\nfor i = '1', '2' do server.register_function('f' .. i, function() return server.call('incr', 'n') end) end"
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelFailover))
	if got := l.Ask("EVAL", "return server", "0"); !strings.Contains(got, "nonexistent global variable 'server'") {
		t.Errorf("at level 3: got %s", got)
	}
	l.Apply(nil, fsm.SetLevel(call.LevelMigration))
	l.Ask("FUNCTION", "LOAD", source)
	l.Restart()
	if got := l.Ask("FCALL", "f2", "0") + l.Ask("EVAL", "return server.call('incr', 'n')", "0"); got != ":1\n:2\n" {
		t.Errorf("got %s", got)
	}
}
