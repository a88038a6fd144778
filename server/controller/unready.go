package controller

import (
	"context"
	"time"
)

// A node votes in its data groups before it is ready, so it can win their elections. But it executes no commands until it has caught up
// with group 0, which may have no majority. This file keeps the leadership with the nodes that are ready.

// unreadyLeadTime is how long a node may lead a group without being ready. In a normal startup it becomes ready sooner.
const unreadyLeadTime = time.Second

// canLead reports whether the leadership may be transferred to a member. It may ask that member.
func (c *Controller) canLead(ctx context.Context, m Member) bool {
	if m.ID == c.NodeID || !m.Up || !m.Voter {
		return false
	}
	return c.PeerUnready == nil || !c.PeerUnready(ctx, m.ID)
}

// passIfUnready transfers the leadership if this node has led for unreadyLeadTime without being ready. It does not use the cluster map,
// which may be arbitrarily old.
func (hc *hostedCopy) passIfUnready(ctx context.Context) error {
	switch {
	case hc.Ready() || !hc.Cluster.Leads(hc.number):
		hc.ledUnready = time.Time{}
	case hc.ledUnready.IsZero():
		hc.ledUnready = time.Now()
	case time.Since(hc.ledUnready) >= unreadyLeadTime:
		for _, m := range hc.View(hc.number).Members {
			if !m.DiskFull && hc.canLead(ctx, m) {
				hc.log.Info("this node passes a group on, because it is not ready", "to", hc.Name(m.ID))
				return hc.transferTo(ctx, m.ID)
			}
		}
	}
	return nil
}
