package changes

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/internal/bigbuf"
	"github.com/redraftdb/redraft/server/internal/changes/reader"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/session"
)

// A source is the reader.Source of one command.
type source struct {
	*Service
	caller session.Caller
	args   [][]byte
	batch  *batch
	waiter *reader.Waiter // set by a read after which the consumer may wait in the sieve
}

// Head implements reader.Source. It waits until this node knows the ACL users that were in effect at the head.
func (s *source) Head(group int, confirm bool) (h changefeed.Head, err error) {
	c, m := s.caller.Client(), s.node.ClusterMap()
	switch {
	case !confirm:
		h, err = s.knownHead(group)
	case group > m.LastGroup: // this node is lagging, and could not confirm group 0
		err = reader.Error(errs.ChangesDown(group))
	case group == core.RootGroup && !m.IsSpread(): // there is no other group to read meanwhile, so wait as any read does
		err = s.awaitAcknowledged(c, s.groups.Root)
		h, _ = s.localHead(group)
	default:
		h, err = s.confirmedHead(c.Begin(), group)
		c.Deadline.End()
	}
	if err == nil && h.UsersAt > s.node.Access().Index {
		err = s.awaitAcknowledged(s.caller.Client(), s.groups.Root)
	}
	return h, err
}

// knownHead returns the head of a group without waiting, and ensures that this node learns of the next head soon.
func (s *Service) knownHead(group int) (h changefeed.Head, err error) {
	if s.isDropped(group) {
		return h, reader.ErrDropped
	} else if s.node.ClusterMap().Group(group) == nil {
		return h, reader.ErrUnknown
	}
	g := s.groups.Serving(group)
	if g == nil || !g.Leads() {
		h = s.watchedHead(group)
	}
	if g != nil {
		h, _ = s.localHead(group)
	}
	return h, nil
}

// Position implements reader.Source.
func (s *source) Position(group int) (changefeed.Position, error) {
	c := s.caller.Client()
	defer c.Deadline.End()
	return s.position(c.Begin(), group)
}

// Frames implements reader.Source.
func (s *source) Frames(group int, offset uint64) (frames []byte, err error) {
	if st := s.storeOf(group); st != nil && !s.mayStillGet(group, offset) {
		frames, err = s.readApplied(st, group, offset, s.batch.nextChunk())
		if len(frames) > 0 {
			return frames, nil
		}
		if st.IsWithinFrame(offset, s.batch.chunk) {
			return nil, reader.ErrDiverged
		}
	}
	c, unreadable := s.caller.Client(), err != nil
	defer c.Deadline.End()
	frames, _, err = s.fetchFrames(c.Begin(), group, offset)
	if err != nil && (unreadable || s.mayStillGet(group, offset)) {
		err = reader.ErrUnreachable
	}
	return frames, err
}

// Page implements reader.Source. It has the router run readPage in the group that owns the place. In the command's arguments, the place and
// the count replace the cursor.
func (s *source) Page(from changefeed.Place, count int) (p changefeed.Page, err error) {
	args := slices.Clone(s.args)
	args[cursorArg] = appendNumbers(nil, uint64(from.DB), from.Cursor, uint64(count))
	c := s.caller.Client()
	memory := &pageMemory{reply: s.batch.memory}
	memory.reply.measure()
	s.paging.Store(c, memory)
	slot := int(from.Cursor >> 32) // the upper half of a SCAN cursor
	reply := c.RunTask(s.caller.Command(), from.DB, slot, args)
	s.paging.Delete(c)
	if problem := output.ErrorText(reply); problem != "" {
		return p, reader.Error(problem)
	}
	b, _ := output.BulkIn(reply)
	r := wire.NewReader(b)
	p.Group = int(r.Uvarint())
	p.Offset = r.Uvarint()
	p.Next.DB = int(r.Uvarint())
	p.Next.Cursor = r.Uvarint()
	p.Frames = r.Rest()
	if r.Failed() {
		return p, reader.ErrUnreachable
	}
	if size := int64(len(p.Frames)); !memory.growTo(size) { // another node built the page
		return p, reader.NewNoRoom(nil, size)
	}
	return p, nil
}

// A pageMemory is the share of a reservation that covers one page. The page's bytes are moved into the reply rather than copied, so if one
// node builds both the page and the reply, they share the reservation.
type pageMemory struct {
	reply *reservation
	bytes int64 // of the page
}

// growTo reserves what a page of the given size needs, and reports whether there is room.
func (m *pageMemory) growTo(bytes int64) bool {
	if bytes <= m.bytes {
		return true
	}
	if err := m.reply.ReserveMoved(memoryFor(bytes) - memoryFor(m.bytes)); err != nil {
		return false
	}
	m.bytes = bytes
	return true
}

// readPage builds one page of a COPY, on a node that stores the group. It is the router.Task of RAFT CHANGES.
func (s *Service) readPage(c *router.Client, g *groups.Copy, call *router.Call, out *output.Buffer) {
	r := wire.NewReader(call.Args[cursorArg])
	from := changefeed.Place{DB: int(r.Uvarint()), Cursor: r.Uvarint()}
	count := int(r.Uvarint())
	o, problem := parseOptions(call.Args, g.Machine.Databases())
	if !r.Done() || problem != "" {
		out.Error(errs.Syntax)
		return
	}
	err := s.awaitAcknowledged(c, g)
	if err == nil {
		err = s.restrict(&o.filter, c, call.Spec, call.Args)
	}
	page, ok := changefeed.Page{}, false
	if err == nil {
		page, ok, err = s.copyKeys(c, g, from, count, &o.filter)
	}
	switch {
	case err != nil:
		out.Error(err.Error())
	case !ok:
		out.RefuseSlot()
	default:
		header := appendNumbers(nil, uint64(page.Group), page.Offset, uint64(page.Next.DB), page.Next.Cursor)
		out.BulkPieces(len(header)+len(page.Frames), movedPieces(header, page.Frames))
	}
}

// copyKeys builds a page as fsm.ChangeFeed.Page does, but stays within the memory that is left. A key that does not fit ends the page, and
// causes an error only if it is the first key.
func (s *Service) copyKeys(c *router.Client, g *groups.Copy, from changefeed.Place, count int,
	filter *reader.Filter) (page changefeed.Page, ok bool, err error) {
	shared, _ := s.paging.Load(c)
	memory, local := shared.(*pageMemory)
	if !local {
		memory = &pageMemory{reply: s.budget.begin()}
		defer memory.reply.end()
	}
	var noRoom *reader.NoRoom
	wants := func(key []byte) (wanted, more bool) {
		if err == nil {
			wanted, err = filter.Key(from.DB, key)
		}
		return wanted && err == nil, err == nil && !filter.Spent() && !memory.reply.Scarce()
	}
	fits := func(key []byte, size int64) bool {
		size += memory.bytes
		if !memory.growTo(size) {
			noRoom = reader.NewNoRoom(key, size)
		}
		return noRoom == nil
	}
	page, ok = fsm.ChangeFeedOf(g.Machine).PageBySize(from, count, wants, fits)
	if err == nil && noRoom != nil && len(page.Frames) == 0 {
		err = memory.reply.explain(noRoom)
	}
	return page, ok, err
}

// movedPieces yields header, and then frames in pieces. It frees the pieces as it goes, so that a large page is not in memory twice.
func movedPieces(header, frames []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if !yield(header) {
			return
		}
		for piece := range slices.Chunk(frames, bigbuf.Large) {
			if !yield(piece) {
				return
			}
			bigbuf.Free(piece)
		}
	}
}

func appendNumbers(b []byte, all ...uint64) []byte {
	for _, n := range all {
		b = binary.AppendUvarint(b, n)
	}
	return b
}
