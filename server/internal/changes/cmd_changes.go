package changes

import (
	"math"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/changes/reader"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/session"
)

// Command declares RAFT CHANGES.
func (s *Service) Command() *command.Spec {
	return &command.Spec{Name: "changes", Usage: "cursor:string [COUNT count] [BLOCK milliseconds] [MATCH pattern] [DB index] [WITHTRANSACTIONS]",
		Summary:    "Return the key changes after a cursor, and the next cursor; start with NOW or COPY",
		Complexity: "O(N) where N is the size of the changes that are read", Level: fsm.LevelOnce, Flags: command.NoScript | command.NoMulti,
		Categories: command.CatRead | command.CatDangerous, Tips: []string{"nondeterministic_output"},
		Handler: session.Handler(s.changesCommand), Hooks: session.Hooks{InCopy: s.readPage}}
}

const (
	cursorArg    = 2
	defaultCount = 1000
	forever      = time.Duration(math.MaxInt64)

	// confirmEvery is how often a waiting command makes sure that its node still hears from the leaders.
	confirmEvery = time.Second
)

type options struct {
	count  int
	block  time.Duration // 0 without BLOCK
	filter reader.Filter
	joins  bool // WITHTRANSACTIONS
}

func parseOptions(args [][]byte, databases int) (o options, problem string) {
	o.count = defaultCount
	o.filter.DB = reader.AllDatabases
	for rest := args[cursorArg+1:]; len(rest) > 0; {
		if command.IsWord(rest[0], "WITHTRANSACTIONS") {
			o.joins = true
			rest = rest[1:]
			continue
		}
		if len(rest) == 1 {
			return o, errs.Syntax
		}
		n, isInt := fsm.ParseInt(rest[1])
		switch {
		case command.IsWord(rest[0], "MATCH"):
			o.filter.Pattern = append([]byte{}, rest[1]...) // not nil, even if it is empty
		case command.IsWord(rest[0], "COUNT"):
			o.count = int(n)
			if !isInt || n < 1 {
				return o, errs.ChangesCount
			}
		case command.IsWord(rest[0], "DB"):
			o.filter.DB = int(n)
			if !isInt || n < 0 || n >= int64(databases) {
				return o, errs.DBIndex
			}
		case !command.IsWord(rest[0], "BLOCK"):
			return o, errs.Syntax
		case !isInt || n < 0:
			return o, errs.ChangesBlock
		case n == 0 || n > forever.Milliseconds():
			o.block = forever
		default:
			o.block = time.Duration(n) * time.Millisecond
		}
		rest = rest[2:]
	}
	return o, ""
}

func (s *Service) changesCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	o, problem := parseOptions(args, s.node.Machine.Databases())
	if problem == "" {
		problem = caller.AwaitCluster()
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	caller.HandOff()
	src := &source{Service: s, caller: caller, args: args, batch: s.newBatch(caller.Out().Protocol())}
	defer func() { s.freeBatch(src.batch) }()
	cursor, err := src.begin(args[cursorArg])
	if err == nil {
		err = src.collect(cursor, o)
	}
	if err != nil {
		src.batch.memory.cancel()
		out.Error(src.batch.memory.explain(err).Error())
		return
	}
	src.batch.writeTo(caller.Out(), cursor.Text(s.cluster))
}

// begin returns the cursor that an argument stands for.
func (s *source) begin(arg []byte) (*reader.Cursor, error) {
	withCopy := command.IsWord(arg, "COPY")
	switch {
	case s.node.Removed.Load():
		return nil, reader.Error(errs.Removed)
	case s.dir.Load() == nil:
		return nil, reader.ErrOff
	case !withCopy && !command.IsWord(arg, "NOW"):
		return reader.ParseCursor(arg, s.cluster)
	}
	for began := time.Now(); ; {
		cursor, err := reader.Begin(s, withCopy)
		if err != reader.ErrChanging || time.Since(began) > s.node.Settings.RequestTimeout() || !pause(s.node.Ctx) {
			return cursor, err
		}
	}
}

// collect fills the batch, and moves the cursor. With BLOCK it waits until there is something to return.
func (s *source) collect(cursor *reader.Cursor, o options) error {
	began := time.Now()
	initialStatus := cursor.Status()
	for confirmedAt, isLastRead := began, o.block == 0; ; {
		changed := s.nextChange()
		confirm := isLastRead || time.Since(confirmedAt) >= confirmEvery
		waits, err := s.read(cursor, o, confirm)
		if err != nil || !waits || s.batch.count > 0 || isLastRead || cursor.Status() != initialStatus {
			return err
		}
		if confirm {
			confirmedAt = time.Now()
		}
		limit := min(o.block-time.Since(began), confirmEvery-time.Since(confirmedAt))
		start := time.Now()
		why := s.wait(max(limit, 1), changed)
		switch {
		case why == groups.EndError:
			return reader.Error(errs.Unblocked)
		case why == groups.EndGone || why == groups.EndLost || s.node.Stopping.Load():
			return nil
		default:
			// Stop when BLOCK has expired, or after CLIENT UNBLOCK, which shows up as a timeout that came early.
			isLastRead = time.Since(began) >= o.block || (why == groups.EndTimeout && time.Since(start) < limit)
		}
	}
}

// wait blocks the client until a head has changed, or with a filter, until a change may pass it. It releases the buffers of the empty batch
// while it waits, because they would not count against any memory limit.
func (s *source) wait(limit time.Duration, changed <-chan struct{}) groups.Ending {
	status := s.batch.status
	s.freeBatch(s.batch)
	s.batch = nil
	defer func() {
		s.batch = s.newBatch(s.caller.Out().Protocol())
		s.batch.status = status
	}()
	if s.waiter != nil {
		var remove func()
		changed, remove = s.sieve.add(s.waiter, changed)
		defer remove()
	}
	return s.caller.Client().Wait(&groups.Blocked{End: make(chan groups.Ending, 1)}, limit, changed, nil)
}

// read fills the empty batch by calling reader.Reader.Read, and passes on its results waits and err. It starts over if the user's
// permissions change in the meantime. Otherwise the batch could contain changes that were made after the user lost access to their keys.
func (s *source) read(cursor *reader.Cursor, o options, confirm bool) (waits bool, err error) {
	for {
		root, _ := s.localHead(core.RootGroup)
		r := reader.Reader{Source: s, Memory: s.batch.memory, Cursor: cursor.Clone(), Filter: o.filter, Count: o.count,
			Databases: s.node.Machine.Databases(), Seed: root.Seed, Confirm: confirm, Joins: o.joins, Emit: s.batch.add}
		if o.joins {
			r.Emit = s.batch.addWithTransaction
		}
		access := s.node.Access()
		if err := s.restrict(&r.Filter, s.caller.Client(), s.caller.Command().Spec, s.args); err != nil {
			return false, err
		}
		s.batch.status, waits, err = r.Read()
		if s.hasSameRights(access) {
			*cursor = *r.Cursor
			s.waiter = r.Waiter(cursor, access.Index)
			return waits, err
		}
		s.batch.clear()
	}
}

// restrict limits a filter to what the client's user may read now. The user's permissions may have changed while the command waited.
func (s *Service) restrict(f *reader.Filter, c *router.Client, spec *command.Spec, args [][]byte) error {
	u := s.node.Access().Users.Named(c.Rights.User)
	switch {
	case u == nil || u.Generation() != c.Rights.Generation:
		return reader.Error(errs.Rights)
	case !u.Unrestricted():
		f.Readable = new(u.ReadableWith(spec, args))
		if f.Readable.Denied() {
			return reader.Error(s.node.Wording().Refusal(acl.DeniedCommand, u.Name(), spec.FullName()))
		} else if f.DB != reader.AllDatabases && !f.Database(f.DB) {
			return reader.Error(s.node.Wording().Refusal(acl.DeniedDatabase, u.Name(), spec.FullName()))
		}
	}
	return nil
}

// hasSameRights reports whether the client's user still has the permissions that it had in oldAccess.
func (s *source) hasSameRights(oldAccess *fsm.Access) bool {
	name := s.caller.Client().Rights.User
	oldUser := oldAccess.Users.Named(name)
	newUser := s.node.Access().Users.Named(name)
	if oldUser == newUser {
		return true
	}
	return oldUser != nil && newUser != nil && newUser.SameRights(oldUser)
}
