package changes

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/changes/reader"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/router"
)

// awaitAcknowledged waits until g has applied all acknowledged writes. It has the same timeout and errors as a read by the client.
func (s *Service) awaitAcknowledged(c *router.Client, g *groups.Copy) error {
	level := consistency.Level{Kind: max(consistency.Linearizable, c.ReadLevel(false).Kind)}
	problem := c.Untimed(func() string { return c.AwaitLevel(g, level, s.node.Settings.RequestTimeout()) })
	if problem != "" {
		return reader.Error(problem)
	}
	return nil
}

// position returns a position in a group's feed that covers all acknowledged writes. It uses this node's copy of the group, or else asks a
// member. It keeps trying until ctx ends.
func (s *Service) position(ctx context.Context, group int) (p changefeed.Position, err error) {
	for !s.isDropped(group) {
		p, err = s.localPosition(ctx, group)
		if err == errNoCopy {
			p, err = s.askMembers(ctx, askPosition, group, 0)
		}
		if err == nil {
			return p, nil
		} else if !pause(ctx) {
			return p, reader.Error(errs.ChangesDown(group))
		}
	}
	return p, reader.ErrDropped
}

func (s *Service) localPosition(ctx context.Context, group int) (p changefeed.Position, err error) {
	g, c := s.groups.Serving(group), s.node.Cluster()
	if g == nil || c == nil {
		return p, errNoCopy
	}
	err = c.WaitLinearizable(ctx, group, false)
	if err == nil {
		p = fsm.ChangeFeedOf(g.Machine).Position()
	}
	return p, err
}

func (s *Service) isDropped(group int) bool {
	m := s.node.ClusterMap()
	return group <= m.LastGroup && m.Group(group) == nil
}

// confirmedHead is like position, but for a consumer that has other groups to read. A group that has not answered within the time that an
// election takes counts as down, and nobody waits for it until it answers again.
func (s *Service) confirmedHead(ctx context.Context, group int) (changefeed.Head, error) {
	if _, down := s.down.Load(group); down {
		return changefeed.Head{}, reader.Error(errs.ChangesDown(group))
	}
	ctx, cancel := context.WithTimeout(ctx, s.node.Settings.ElectionLimit())
	defer cancel()
	p, err := s.position(ctx, group)
	if err != nil && ctx.Err() == context.DeadlineExceeded {
		if _, probed := s.down.LoadOrStore(group, true); !probed {
			s.node.Go(func() { s.probe(group) })
		}
	}
	return p.Head, err
}

// probe waits until a group that is down answers again, and then removes it from s.down. It gives up after a minute, because the consumers
// may have left.
func (s *Service) probe(group int) {
	defer s.down.Delete(group)
	ctx, cancel := context.WithTimeout(s.node.Ctx, time.Minute)
	defer cancel()
	_, _ = s.position(ctx, group) // the result is not needed: the next consumer asks again
}
