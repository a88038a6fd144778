package changes

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/internal/changes/reader"
	"github.com/redraftdb/redraft/server/internal/core"
)

// Ask is the first byte of the requests that Answer serves. They change nothing, so it does not matter if a request arrives late or twice.
const Ask = 'D'

// The second byte of a request says what it asks for. A group number and an offset follow.
const (
	askFrames   = 'f' // the frames at the offset, or where the next ones are
	askPosition = 'p' // the confirmed position
	askHead     = 'h' // the head, as soon as it is beyond the offset
)

const (
	chunkBytes  = 256 << 10       // bytes of frames that are read or sent at a time
	headWait    = time.Second     // time after which askHead is answered anyway
	peerTimeout = 3 * time.Second // for one request to one node
)

var errNoCopy = errors.New("this node cannot serve the change feed of the group")

// Answer serves a request from another node. request does not include the first byte, Ask.
func (s *Service) Answer(ctx context.Context, request []byte) ([]byte, error) {
	r := wire.NewReader(request)
	kind := r.Byte()
	group := int(r.Uvarint())
	offset := r.Uvarint()
	switch {
	case !r.Done() || s.dir.Load() == nil:
	case kind == askFrames:
		return s.answerFrames(group, offset)
	case kind == askHead:
		return s.answerHead(ctx, group, offset)
	case kind == askPosition:
		ctx, cancel := context.WithTimeout(ctx, peerTimeout)
		defer cancel()
		if p, err := s.localPosition(ctx, group); err == nil {
			return json.Marshal(p)
		}
	}
	return nil, errNoCopy
}

// answerFrames serves askFrames. If this node has frames at offset, the answer is offset followed by those frames. Otherwise it is the next
// offset at which this node has frames, or math.MaxUint64 if there is no such offset.
func (s *Service) answerFrames(group int, offset uint64) ([]byte, error) {
	const offsetSize = 8
	if s.mayStillGet(group, offset) {
		return nil, errNoCopy
	}
	next := uint64(math.MaxUint64)
	if st := s.storeOf(group); st != nil {
		answer := make([]byte, offsetSize+chunkBytes)
		binary.LittleEndian.PutUint64(answer, offset)
		frames, err := s.readApplied(st, group, offset, answer[offsetSize:])
		if err != nil || len(frames) > 0 {
			return answer[:offsetSize+len(frames)], err
		}
		_, next = st.Gap(offset)
	}
	return binary.LittleEndian.AppendUint64(nil, next), nil
}

// mayStillGet reports whether this node has yet to apply the entry that produces the frames at offset, for example because it has just
// started.
func (s *Service) mayStillGet(group int, offset uint64) bool {
	if h, ok := s.localHead(group); ok {
		return h.End <= offset
	}
	g := s.node.ClusterMap().Group(group)
	return !s.node.Ready.Load() || (g != nil && slices.Contains(g.Members, s.node.ID))
}

func (s *Service) answerHead(ctx context.Context, group int, after uint64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, headWait)
	defer cancel()
	for {
		changed := s.nextChange()
		if g := s.groups.Serving(group); g == nil || !g.KnowsLeader() {
			return nil, errNoCopy
		}
		if h, _ := s.localHead(group); h.End > after || ctx.Err() != nil {
			return json.Marshal(h)
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// ask sends a request to the node with the given ID.
func (s *Service) ask(ctx context.Context, id string, kind byte, group int, offset uint64) ([]byte, error) {
	c, ok := s.node.Cluster().(core.SlowAsker)
	if !ok {
		return nil, core.ErrNotReady
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	request := binary.AppendUvarint([]byte{Ask, kind}, uint64(group))
	request = binary.AppendUvarint(request, offset)
	return c.AskSlow(ctx, id, request)
}

// peers returns the other nodes to ask about a group: the members of a data group, or the leader for group 0. If includeOthers is set, all
// remaining nodes are included too. The nodes most likely to answer come first.
func (s *Service) peers(group int, includeOthers bool) (ids []string) {
	var members, down []string
	if group == core.RootGroup {
		members = []string{s.node.Cluster().Status(group).LeaderID}
	} else if g := s.node.ClusterMap().Group(group); g != nil {
		members = slices.Concat([]string{g.Status.Leader}, g.Members, g.Leaving)
	}
	nodes := s.node.Cluster().Members(core.RootGroup)
	rank := func(m core.Member) uint { return uint(slices.Index(members, m.ID)) } // -1 wraps around, so non-members sort last
	slices.SortStableFunc(nodes, func(a, b core.Member) int { return cmp.Compare(rank(a), rank(b)) })
	for _, m := range nodes {
		switch {
		case m.ID == s.node.ID || (!includeOthers && !slices.Contains(members, m.ID)):
		case m.Down:
			down = append(down, m.ID)
		default:
			ids = append(ids, m.ID)
		}
	}
	return append(ids, down...)
}

// fetchFrames gets the frames at an offset from another node. On success, nextOffset equals offset. If no node has the frames, nextOffset
// is the first later offset that some node has, or math.MaxUint64. The error is reader.ErrMissing only if all nodes have answered.
func (s *Service) fetchFrames(ctx context.Context, group int, offset uint64) (frames []byte, nextOffset uint64, err error) {
	nextOffset = math.MaxUint64
	err = reader.ErrMissing
	for _, id := range s.peers(group, true) {
		answer, failure := s.ask(ctx, id, askFrames, group, offset)
		r := wire.NewReader(answer)
		at := r.Uint64()
		frames = changefeed.Intact(offset, r.Rest())
		switch {
		case len(frames) > 0:
			return frames, offset, nil
		case failure != nil || at <= offset:
			err = reader.ErrUnreachable
		default:
			nextOffset = min(nextOffset, at)
		}
	}
	return nil, nextOffset, err
}

// askMembers returns the first answer of a member to askPosition or askHead. For askHead, only the Head of the result is set.
func (s *Service) askMembers(ctx context.Context, kind byte, group int, offset uint64) (changefeed.Position, error) {
	for _, id := range s.peers(group, false) {
		var p changefeed.Position
		answer, err := s.ask(ctx, id, kind, group, offset)
		if err == nil && json.Unmarshal(answer, &p) == nil {
			return p, nil
		}
	}
	return changefeed.Position{}, reader.ErrUnreachable
}
