package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// maxNamedKeys is the maximum number of differing keys that an error names per database.
const maxNamedKeys = 10

// Compare returns an error that names the keys in which the redis-server differs from the cluster. The consumer must have caught up, and no
// client may be writing. Compare deletes the journaled keys from the cluster, and the journals and the cursor from the server, so that the
// digests can be equal.
func (m *Mirror) Compare() error {
	cluster := database{dial: m.Dial, addr: m.Nodes[0], transient: m.Transient}
	server := database{dial: m.Target.Dialer, addr: m.Target.Addr, transient: func(error) bool { return false }, shift: century}
	if err := m.compareJournals(cluster, server.at(ownDB)); err != nil {
		return err
	}
	want, errCluster := cluster.ask([]string{"DEBUG", "DIGEST"})
	got, errServer := server.ask([]string{"DEBUG", "DIGEST"})
	err := errors.Join(errCluster, errServer)
	if err != nil {
		return err
	}
	properties := []property{deadlineOf} // always compare expiry times: a digest says only whether a key has a TTL
	if got[0] != want[0] {
		err = fmt.Errorf("redis-server has the digest %v, and the cluster has %v", got[0], want[0])
		properties = []property{digestOf, deadlineOf}
	}
	for db := range ownDB {
		keys, errKeys := allKeys(cluster.at(db), server.at(db))
		err = errors.Join(err, errKeys, compareKeys(cluster.at(db), server.at(db), keys, properties...))
	}
	return err
}

// compareJournals replays the server's journals into the cluster's ownDB, and compares the results with the original keys. If they are
// equal, it deletes the keys, the replayed copies and the journals.
func (m *Mirror) compareJournals(cluster, journals database) error {
	keys, err := allKeys(cluster, journals)
	if err != nil {
		return err
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return !m.hasJournal(key) })
	replayed := cluster.at(ownDB)
	replayed.shift = century
	var deletions [][]string
	for _, key := range keys {
		deletions = append(deletions, []string{"DEL", key})
		if m.Sources[key] != "" {
			continue
		}
		if err := m.replay(journals, replayed, key); err != nil {
			return fmt.Errorf("the journal of %q: %w", key, err)
		}
	}
	if err := compareKeys(cluster, replayed, keys, digestOf, deadlineOf, fieldDeadlinesOf); err != nil {
		return err
	}
	_, errKeys := cluster.ask(deletions...)
	_, errReplayed := replayed.ask(deletions...)
	_, errJournals := journals.ask([]string{"FLUSHDB"})
	return errors.Join(errKeys, errReplayed, errJournals)
}

func (m *Mirror) replay(journals, into database, key string) error {
	answers, err := journals.ask([]string{"LRANGE", key, "0", "-1"})
	if err != nil {
		return err
	}
	commands := [][]string{{"DEL", key}} // so that the transaction can be retried
	for destination, source := range m.Sources {
		if source == key {
			commands = append(commands, []string{"DEL", destination})
		}
	}
	for _, text := range texts(answers[0]) {
		words, err := decodeCommand(text)
		if err != nil {
			return err
		}
		commands = append(commands, words)
	}
	return into.use(func(conn *node.Client) error { return transact(conn, commands) })
}

// A property returns the command that reads one aspect of a key. Positive integers in the answer are expiry times.
type property func(key string) []string

func digestOf(key string) []string   { return []string{"DEBUG", "DIGEST-VALUE", key} }
func deadlineOf(key string) []string { return []string{"PEXPIRETIME", key} }

func fieldDeadlinesOf(key string) []string {
	const script = `if redis.call('TYPE', KEYS[1]).ok ~= 'hash' then return {} end
local fields = redis.call('HKEYS', KEYS[1])
table.sort(fields)
return redis.call('HPEXPIRETIME', KEYS[1], 'FIELDS', #fields, unpack(fields))`
	return []string{"EVAL", script, "1", key}
}

// compareKeys returns an error that names the first keys whose properties differ.
func compareKeys(original, mirrored database, keys []string, properties ...property) error {
	var commands [][]string
	for _, key := range keys {
		for _, p := range properties {
			commands = append(commands, p(key))
		}
	}
	wanted, errOriginal := original.ask(commands...)
	found, errMirrored := mirrored.ask(commands...)
	if err := errors.Join(errOriginal, errMirrored); err != nil {
		return err
	}
	var lines []string
	for i, key := range keys {
		from := i * len(properties)
		to := (i + 1) * len(properties)
		if want, got := original.describe(wanted[from:to]), mirrored.describe(found[from:to]); got != want {
			lines = append(lines, fmt.Sprintf("%q has %s by the feed, and %s in the cluster", key, got, want))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	named := lines[:min(len(lines), maxNamedKeys)]
	return fmt.Errorf("%d keys of database %d differ: %s", len(lines), original.number, strings.Join(named, "\n"))
}

// allKeys returns the keys that any of the given databases has, sorted.
func allKeys(databases ...database) (keys []string, err error) {
	for _, d := range databases {
		answers, err := d.ask([]string{"KEYS", "*"})
		if err != nil {
			return nil, err
		}
		keys = append(keys, texts(answers[0])...)
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// database is a database of the cluster or of the server.
type database struct {
	dial      node.Dialer
	addr      string
	number    int
	shift     int64 // what was added to its expiry times
	transient func(error) bool
}

// at returns another database of the same server.
func (d database) at(number int) database {
	d.number = number
	return d
}

// describe formats an answer as text. It undoes the shift of expiry times, so that they can be compared with the cluster's.
func (d database) describe(answer any) string {
	if list, ok := answer.([]any); ok {
		var parts []string
		for _, element := range list {
			parts = append(parts, d.describe(element))
		}
		return strings.Join(parts, " ")
	}
	if deadline, _ := answer.(int64); deadline > 0 {
		answer = deadline - d.shift
	}
	return fmt.Sprint(answer)
}

// ask sends commands and returns their replies. After a transient error, it may send a command more than once.
func (d database) ask(commands ...[]string) (all []any, err error) {
	for batch := range slices.Chunk(commands, 500) {
		err := d.use(func(conn *node.Client) error {
			answers, err := pipeline(conn, batch...)
			all = append(all, answers...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// use calls f with a new connection to the database. After a transient error it tries again, for up to quietTimeout.
func (d database) use(f func(*node.Client) error) error {
	for deadline := time.Now().Add(quietTimeout); ; time.Sleep(50 * time.Millisecond) {
		conn, err := connect(d.dial, d.addr)
		if err == nil {
			_, err = conn.Do(selectDB(d.number)...)
			if err == nil {
				err = f(conn)
			}
			conn.Close()
		}
		if err == nil || !d.transient(err) || time.Now().After(deadline) {
			return err
		}
	}
}
