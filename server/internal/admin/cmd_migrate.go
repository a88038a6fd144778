package admin

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/server/deadline"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/dial"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/resp"
)

// Migrate implements MIGRATE, which moves keys to another server.
type Migrate struct {
	Node       *core.Node
	Dialer     dial.Dialer                       // nil means TCP
	ClusterTLS func() (accept, dial *tls.Config) // returns nil if tls-cluster is disabled
}

// Commands declares MIGRATE.
func (mg *Migrate) Commands() []*command.Spec {
	const usage = `host port key_or_empty_string=<key | ""> destination-db timeout:integer [COPY] [REPLACE] ` +
		`authentication=[[AUTH password] | [AUTH2 username password]] [KEYS key [key ...]]`
	return []*command.Spec{
		{Name: "migrate", Usage: usage, Summary: "Move keys to another server", Since: "2.6.0", Group: "generic",
			Complexity: "That of DUMP and DEL here, and of RESTORE on the other server, and O(N) where N is the number of bytes sent",
			Flags:      command.Write | command.NoMulti,
			Categories: command.CatDangerous, Keys: command.MigrateKeys(), Tips: []string{"nondeterministic_output"},
			Handler: session.Handler(migrateCommand), Hooks: session.Hooks{Secrets: migrateSecrets, InCopy: mg.migrateInCopy},
			Differs: "Other clients are not blocked during the transfer. A key that changes during the transfer is sent again. Not " +
				"allowed in transactions or scripts. Connections are not reused."},
	}
}

func migrateSecrets(args [][]byte) []int {
	secrets := session.AppendSecretsAfter(nil, args, "AUTH", 1)
	return session.AppendSecretsAfter(secrets, args, "AUTH2", 2)
}

const (
	migrateAttempts       = 16   // a key that still changes after this many attempts is not moved
	defaultMigrateTimeout = 1000 // ms
	migrateDeleteBatch    = 256  // keys that one entry deletes
)

const (
	errMigrateKeys       = "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string"
	errMigrateConnecting = "IOERR error or timeout connecting to the client"
	errMigrateWriting    = "IOERR error or timeout writing to target instance"
	errMigrateReading    = "IOERR error or timeout reading to target instance"
	errMigrateRefused    = "ERR Target instance replied with error: " // followed by that error
	errMigrateMoved      = "ERR the slot of a key is moving; the other server has the key, and it stays here too"
	errMigrateChanges    = "ERR a key changes faster than it can be moved; the other server has an older state of it, and it stays here"
)

// A migration is a call of MIGRATE: its arguments, and where it runs.
type migration struct {
	addr          string
	db            []byte // on the target
	timeout       time.Duration
	copy, replace bool
	auth          [][]byte // the AUTH command to send first, if any
	keys          []*migratingKey

	cmd    *Migrate // the node-wide state of the command
	client *router.Client
	from   *groups.Copy
	fromDB int
}

// A migratingKey is a key that is being migrated. Its watcher detects changes in the meantime.
type migratingKey struct {
	key     []byte
	watcher watch.Watcher
	ttl     int64  // ms, 0 for none
	payload []byte // as returned by DUMP; nil if the key does not exist
	sent    bool   // the target has the key, possibly with an older value
}

func migrateCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	e := caller.Command()
	_, problem := parseMigration(args)
	problem = cmp.Or(caller.Client().RefusesWrite(e, args), problem)
	if problem != "" {
		out.Error(problem)
		return
	}
	caller.Out().WriteReply(caller.RunAtSlot(router.SlotOf(e.Spec, args), args))
}

// migrateInCopy is the part of MIGRATE that runs on a node that stores the keys' group. It is a router.Task.
func (mg *Migrate) migrateInCopy(c *router.Client, g *groups.Copy, call *router.Call, out *output.Buffer) {
	m, problem := parseMigration(call.Args)
	status := ""
	if problem == "" {
		m.cmd = mg
		m.client = c
		m.from = g
		m.fromDB = call.DB
		status, problem = m.migrate()
	}
	switch problem {
	case "":
		out.Status(status)
	case errs.SlotMoving:
		out.RefuseSlot()
	default:
		out.Error(problem)
	}
}

// parseMigration parses the arguments of MIGRATE. If they are invalid, problem is the error text.
func parseMigration(args [][]byte) (m *migration, problem string) {
	m = &migration{addr: net.JoinHostPort(string(args[1]), string(args[2])), db: args[4], timeout: defaultMigrateTimeout * time.Millisecond}
	keys := args[3:4]
options:
	for rest := args[6:]; len(rest) > 0; {
		n := 1
		switch {
		case command.IsWord(rest[0], "COPY"):
			m.copy = true
		case command.IsWord(rest[0], "REPLACE"):
			m.replace = true
		case command.IsWord(rest[0], "AUTH") && len(rest) > 1:
			n = 2
			m.auth = [][]byte{[]byte("AUTH"), rest[1]}
		case command.IsWord(rest[0], "AUTH2") && len(rest) > 2:
			n = 3
			m.auth = [][]byte{[]byte("AUTH"), rest[1], rest[2]}
		case command.IsWord(rest[0], "KEYS"):
			if len(args[3]) > 0 {
				return nil, errMigrateKeys
			}
			keys = rest[1:]
			break options
		default:
			return nil, errs.Syntax
		}
		rest = rest[n:]
	}
	timeout, timeoutOK := fsm.ParseInt(args[5])
	_, dbOK := fsm.ParseInt(m.db)
	if !timeoutOK || !dbOK {
		return nil, errs.NotInteger
	}
	if timeout > 0 {
		m.timeout = time.Duration(min(timeout, int64(24*time.Hour/time.Millisecond))) * time.Millisecond
	}
	named := map[string]bool{}
	for _, key := range keys {
		// With REPLACE, skip a key that is already in the list. Otherwise the duplicate's watcher would take the deletion of the key for a
		// concurrent change. Without REPLACE, keep the duplicate, which the target rejects.
		if m.replace && named[string(key)] {
			continue
		}
		named[string(key)] = true
		m.keys = append(m.keys, &migratingKey{key: key})
	}
	return m, ""
}

// migrate moves or copies keys. It deletes a moved key here only if the key has not changed since it was sent. A key that changed is sent
// again. problem is errs.SlotMoving if this node's group no longer owns the keys' slot and nothing has been sent.
func (m *migration) migrate() (status, problem string) {
	problem = m.from.ReplicasError()
	if problem != "" { // send nothing, because the keys could not be deleted here afterwards
		return "", problem
	}
	defer func() {
		for _, k := range m.keys {
			m.from.Machine.Unwatch(&k.watcher)
		}
	}()
	moving := m.keys
	for attempt := range migrateAttempts {
		watchKeys := !m.copy
		problem = m.dumpKeys(moving, watchKeys)
		if problem == errs.SlotMoving && attempt > 0 {
			return "", errMigrateMoved
		}
		if problem != "" {
			return "", problem
		}
		moving = slices.DeleteFunc(slices.Clone(moving), func(k *migratingKey) bool { return k.payload == nil && !k.sent })
		if len(moving) == 0 {
			return "NOKEY", ""
		}
		if m.client.Delays.DropsWrite() {
			return "", errs.NoLeader
		}
		arrived, sendProblem := m.send(m.client.Deadline, moving)
		changed, deleteProblem := m.deleteMigrated(arrived)
		switch {
		case sendProblem != "":
			return "", sendProblem
		case deleteProblem != "":
			return "", deleteProblem
		case len(changed) == 0:
			return "OK", ""
		}
		moving = changed
	}
	return "", errMigrateChanges
}

// dumpKeys reads the current values of keys. If watchKeys is set, it also watches them for changes from now on.
func (m *migration) dumpKeys(keys []*migratingKey, watchKeys bool) (problem string) {
	problem = m.client.AwaitWatch(m.from)
	if problem != "" {
		return problem
	}
	machine := m.from.Machine
	table := m.cmd.Node.Commands.Specs
	out := output.New(2, nil)
	var calls []fsm.Call
	for _, k := range keys {
		machine.Unwatch(&k.watcher)
		if watchKeys {
			machine.Watch(&k.watcher, m.fromDB, [][]byte{k.key})
		}
		for _, name := range []string{"pttl", "dump"} {
			calls = append(calls, fsm.Call{Spec: table.Named(name), DB: m.fromDB, Args: [][]byte{[]byte(name), k.key}, Out: out})
		}
	}
	if machine.Read(0, rand.Uint64(), calls) < len(calls) {
		return errs.SlotMoving
	}
	rest := out.Buf
	next := func() (b []byte) {
		n := resp.ReplyLen(rest)
		b, rest = rest[:n], rest[n:]
		return b
	}
	for _, k := range keys {
		ttl, dump := next(), next()
		for _, b := range [][]byte{ttl, dump} {
			if b[0] == '-' { // the value requires more work than a command is allowed to do
				return string(b[1 : len(b)-2])
			}
		}
		ttlMillis, _ := fsm.ParseInt(ttl[1 : len(ttl)-2])
		k.ttl = max(0, ttlMillis)
		hasTTL := ttl[1] != '-' // PTTL replies with -1 or -2 otherwise
		if k.ttl == 0 && hasTTL {
			k.ttl = 1 // the key has less than 1 ms left, and 0 would mean no TTL
		}
		k.payload = nil
		exists := dump[1] != '-' // DUMP replies with $-1 for a missing key
		if exists {
			k.payload = dump[output.ReplyHead(dump) : len(dump)-2]
		}
	}
	return ""
}

// deleteMigrated deletes the keys that the target has received, unless the command copies them. It returns those that have
// changed since they were sent.
func (m *migration) deleteMigrated(arrived []*migratingKey) (changed []*migratingKey, problem string) {
	const deletedOneKey = "*1\r\n:1\r\n" // EXEC's reply when the DEL succeeded
	if m.copy {
		return nil, ""
	}
	for keys := range slices.Chunk(arrived, migrateDeleteBatch) {
		var items [][]byte
		var deleting []*migratingKey
		for _, k := range keys {
			watched, unchanged := m.from.Machine.Vouch(&k.watcher)
			switch {
			case !unchanged:
				changed = append(changed, k)
			case k.payload != nil:
				item := logitem.Append(nil, m.fromDB, [][]byte{[]byte("DEL"), k.key})
				items = append(items, fsm.Transaction(m.client.Author(false), watched, [][]byte{item}))
				deleting = append(deleting, k)
			}
		}
		if len(items) == 0 {
			continue
		}
		for i, result := range m.client.Propose(m.from, items...) {
			switch {
			case result.Refused:
				return nil, errMigrateMoved
			case result.Failure != "":
				return nil, string(result.Failure)
			case string(result.Reply) != deletedOneKey:
				changed = append(changed, deleting[i])
			}
		}
	}
	return changed, ""
}

// request appends the command that gives the key its current state on the target. If the key was sent before, the target has an older
// value, which must be replaced or deleted.
func (k *migratingKey) request(dst []byte, replace bool) []byte {
	if k.payload == nil {
		return resp.AppendCommand(dst, [][]byte{[]byte("DEL"), k.key})
	}
	words := [][]byte{[]byte("RESTORE"), k.key, strconv.AppendInt(nil, k.ttl, 10), k.payload}
	if replace || k.sent {
		words = append(words, []byte("REPLACE"))
	}
	return resp.AppendCommand(dst, words)
}

const (
	migrateChunk = 64 << 10 // bytes that are written at a time; each write may take as long as MIGRATE's timeout
	migrateLine  = 4 << 10  // longest line of a reply, in bytes
)

// send sends keys to the other server, using TLS if tls-cluster is enabled. It returns the keys that were accepted, and an error text if
// any were not.
func (m *migration) send(requests *deadline.Context, keys []*migratingKey) (arrived []*migratingKey, problem string) {
	_, secure := m.cmd.ClusterTLS()
	ctx := requests.Begin(m.timeout)
	conn, err := dial.TCP(ctx, m.cmd.Dialer, m.addr, secure)
	requests.End()
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return nil, errMigrateWriting
	case err != nil:
		return nil, errMigrateConnecting
	}
	defer func() { _ = conn.Close() }()
	ctx = requests.Begin(24 * time.Hour) // each read and write has its own deadline; this context only ends with the session
	defer requests.End()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	l := migrationLink{conn, bufio.NewReaderSize(conn, migrateLine), m.timeout}
	greeting := [][][]byte{{[]byte("SELECT"), m.db}}
	if m.auth != nil {
		greeting = [][][]byte{m.auth, greeting[0]}
	}
	for _, words := range greeting {
		replyProblem, ioProblem := l.ask(resp.AppendCommand(nil, words))
		if replyProblem != "" || ioProblem != "" {
			return nil, replyProblem + ioProblem
		}
	}
	var request []byte
	for _, k := range keys {
		request = k.request(request, m.replace)
	}
	if ioProblem := l.send(request); ioProblem != "" {
		return nil, ioProblem
	}
	for _, k := range keys {
		replyProblem, ioProblem := l.answer()
		switch {
		case ioProblem != "":
			return arrived, ioProblem
		case replyProblem == "":
			k.sent = true
			arrived = append(arrived, k)
		case problem == "":
			problem = replyProblem
		}
	}
	return arrived, problem
}

// A migrationLink is a connection to the other server. Each read and write on it may take as long as MIGRATE's timeout.
type migrationLink struct {
	conn    net.Conn
	in      *bufio.Reader
	timeout time.Duration
}

func (l *migrationLink) ask(request []byte) (replyProblem, ioProblem string) {
	if ioProblem := l.send(request); ioProblem != "" {
		return "", ioProblem
	}
	return l.answer()
}

func (l *migrationLink) send(request []byte) (ioProblem string) {
	for len(request) > 0 {
		_ = l.conn.SetDeadline(time.Now().Add(l.timeout))
		n, err := l.conn.Write(request[:min(len(request), migrateChunk)])
		if err != nil {
			return errMigrateWriting
		}
		request = request[n:]
	}
	return ""
}

// answer reads the reply to one request. The reply is a single line: OK, a number, or an error.
func (l *migrationLink) answer() (replyProblem, ioProblem string) {
	_ = l.conn.SetDeadline(time.Now().Add(l.timeout))
	line, err := l.in.ReadSlice('\n')
	switch {
	case err != nil:
		return "", errMigrateReading
	case line[0] == '-':
		return errMigrateRefused + strings.TrimRight(string(line[1:]), "\r\n"), ""
	}
	return "", ""
}
