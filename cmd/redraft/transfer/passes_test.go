package transfer

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// An errorReply is an error that a server has answered with.
type errorReply string

func (e errorReply) Error() string { return string(e) }
func (errorReply) RedisError()     {}

// A script answers the commands for one database in place of a server. It gets the words of a command with spaces between them.
type script func(command string) any

func (script) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (script) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (s script) ProcessPipelineHook(redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(_ context.Context, commands []redis.Cmder) error {
		for _, c := range commands {
			switch reply := s(strings.TrimSpace(fmt.Sprintln(c.Args()...))).(type) {
			case error:
				c.SetErr(reply)
			default:
				c.(*redis.Cmd).SetVal(reply)
			}
		}
		return nil
	}
}

// scripted returns a server that has a script for each database.
func scripted(t *testing.T, databases ...script) *server {
	s := &server{addr: "scripted", hasExpireTime: true, clients: map[pool]*redis.Client{}}
	for db, answer := range databases {
		s.clients[pool{s.addr, db}] = redis.NewClient(&redis.Options{})
		s.clients[pool{s.addr, db}].AddHook(answer)
	}
	t.Cleanup(s.close)
	return s
}

// In the middle of a pass, relieve may copy the first key of a database. No event is left to bring it back if the pass deletes it.
func TestDatabaseIsFilledDuringPass(t *testing.T) {
	t.Parallel()
	var keyspace string
	first := func(command string) any {
		return map[string]any{"INFO keyspace": keyspace, "SCAN 0 COUNT 1024": []any{"0", []any{}}}[command]
	}
	second := func(command string) any {
		return map[string]any{"EXISTS new": int64(1), "SCAN 0 COUNT 1024": []any{"0", []any{"new"}}}[command]
	}
	s := &sides{masters: []*server{scripted(t, first, second)}, target: scripted(t, first, second), progress: &progress{out: io.Discard}}
	_, err := s.scanBoth(t.Context(), func(_ context.Context, _ pair, keys []string) error {
		return fmt.Errorf("%q counts as missing at the source", keys)
	}, func(context.Context, *server) error {
		keyspace = "db1:keys=1"
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestOnlyRefusedValuesAreSkipped(t *testing.T) {
	t.Parallel()
	for reply, want := range map[errorReply]bool{
		"ERR Bad data format": true,
		"ERR Bad data format: redraft has no place for an array (type 28)":                    true,
		"ERR DUMP payload version or checksum are wrong":                                      false,
		"ERR the parts of this long command do not fit together; the command was not applied": false,
		"ERR the command needs more work than max-command-work allows":                        false,
	} {
		if isUnsupported(reply) != want {
			t.Errorf("%s: skipped is %v", reply, !want)
		}
	}
}

// A replica that loads its master's data again sends no events, and keeps its replication id.
func TestEventsOfReplicaAreNotUsed(t *testing.T) {
	t.Parallel()
	for role, usable := range map[string]bool{"master": true, "slave": false} {
		w := watcher{trusted: true, master: scripted(t, func(string) any { return "cmdstat_get:calls=1\nrole:" + role })}
		if _, err := w.readFingerprint(t.Context()); (err == nil) != usable {
			t.Errorf("role %s: %v", role, err)
		}
	}
}

func TestOnlyHyperLogLogsHaveCachedCount(t *testing.T) {
	t.Parallel()
	for head, equal := range map[string]bool{"HYLL\x00\x00\x00\x00": true, "HYLL\x01\x00\x00\x00": true, "HYLLAND:": false} {
		d := scripted(t, func(command string) any { return head + strings.TrimPrefix(command, "GET ") }).database(0)
		got, err := readEach(t.Context(), d, []string{"12345678", "87654321"}, readString)
		if err != nil || reflect.DeepEqual(got[0], got[1]) != equal {
			t.Errorf("%q: got %v, %v", head, got, err)
		}
	}
}

func TestEvictionsEndImport(t *testing.T) {
	t.Parallel()
	for now, fails := range map[string]bool{"5": false, "6": true, "0": false, "2": true} { // the last two after CONFIG RESETSTAT
		target := scripted(t, func(command string) any { return map[string]any{"INFO stats": "evicted_keys:" + now}[command] })
		im := importer{sides: &sides{target: target}, watchers: map[*server]*watcher{}, evicted: 5}
		if err := im.catchUp(t.Context(), nil); (err != nil) != fails {
			t.Errorf("evicted_keys %s: %v", now, err)
		}
	}
}

func TestHiddenFunctionsCauseWarning(t *testing.T) {
	t.Parallel()
	for _, functions := range []bool{false, true} {
		var log strings.Builder
		source := scripted(t, func(string) any { return errorReply("ERR unknown command 'FUNCTION'") })
		source.functions = functions
		s := &sides{masters: []*server{source}, target: scripted(t, func(string) any { return []any{} }), progress: &progress{out: &log}}
		if _, _, err := s.libraries(t.Context()); err != nil || strings.Contains(log.String(), "warning") != functions {
			t.Errorf("a version with functions: %v; got %q, %v", functions, log.String(), err)
		}
	}
}

func TestTimeoutWithTLS(t *testing.T) {
	t.Parallel()
	for _, secure := range []bool{false, true} {
		err := Endpoint{Secure: secure}.advise(fmt.Errorf("host: %w", context.DeadlineExceeded))
		if strings.Contains(err.Error(), "write redis://") != secure {
			t.Errorf("TLS: %v; got %v", secure, err)
		}
	}
}
