package simulator

import (
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/network"
)

// links implements testbed.Links with the in-memory network.
type links struct {
	network *memnet.Network
	ends    map[[2]string]func() // the function that ends each link's fault, by sender and receiver
}

// replace sets the fault of the links from one set of nodes to another, replacing their earlier faults.
func (l *links) replace(senders, receivers []string, f memnet.Fault) {
	for _, sender := range senders {
		for _, receiver := range receivers {
			f.From, f.To = sender, receiver
			link := [2]string{sender, receiver}
			earlier := l.ends[link]
			l.ends[link] = l.network.Inject(f)
			if earlier != nil {
				earlier()
			}
		}
	}
}

// Drop simulates partial packet loss by the delays that it would cause. Total loss cuts the link, or blocks only the long writes if
// loss.LongerThan is set.
func (l *links) Drop(senders, receivers []string, loss network.Loss) error {
	f := memnet.Fault{Jitter: time.Duration(loss.Percent) * 8 * time.Millisecond}
	if loss.Percent == 100 {
		f = memnet.Fault{Cut: loss.LongerThan == 0, MaxWrite: loss.LongerThan}
	}
	l.replace(senders, receivers, f)
	return nil
}

func (l *links) Set(senders, receivers []string, link network.Link) {
	l.replace(senders, receivers, memnet.Fault{Stall: link.Cut, MaxWrite: link.CutLong, Delay: link.Delay})
}

func (l *links) Heal() error {
	for _, end := range l.ends {
		end()
	}
	clear(l.ends)
	return nil
}

func (l *links) Reset(nodes []string) {
	for _, id := range nodes {
		l.network.Reset(id)
	}
}

func (l *links) CloseDialerSide(nodes []string) {
	for _, id := range nodes {
		l.network.Abandon(id)
	}
}

// injectBothWays begins a fault for everything that a host sends and receives.
func (w *world) injectBothWays(host string, f memnet.Fault) (end func()) {
	from, to := f, f
	from.From, to.To = host, host
	endFrom := w.network.Inject(from)
	endTo := w.network.Inject(to)
	return func() {
		endFrom()
		endTo()
	}
}

// disturbLinks gives some random links a random fault each. It therefore also creates partitions in which two nodes reach a third, but not
// each other.
func (w *world) disturbLinks(i *inject.Injector) {
	var ends []func()
	for range 1 + i.Rand.IntN(2*len(i.Nodes)) {
		pair := i.Others(nil)
		kinds := []memnet.Fault{
			{Cut: true}, {Cut: true}, {Stall: true}, {Stall: true, OnlyReplies: true}, {Refuse: true},
			{Delay: i.Between(10*time.Millisecond, 400*time.Millisecond)},
			{Jitter: i.Between(10*time.Millisecond, 600*time.Millisecond)},
			{BytesPerSecond: 2 << 10 << i.Rand.IntN(8)},
		}
		f := kinds[i.Rand.IntN(len(kinds))]
		f.From, f.To = pair[0].ID, pair[1].ID
		i.Note("a fault of a link: %+v", f)
		ends = append(ends, w.network.Inject(f))
		if i.Chance(20) {
			i.Note("the connections of %s are reset", f.From)
			w.network.Reset(f.From)
		}
		i.Wait(i.Between(0, 300*time.Millisecond))
	}
	i.Wait(i.FaultDuration())
	i.Note("the links work again")
	for _, end := range ends {
		end()
	}
}
