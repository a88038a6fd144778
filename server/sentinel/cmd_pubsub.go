package sentinel

import (
	"slices"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/glob"
)

func pubsubCommands() []*command.Spec {
	const flags = command.PubSub | command.AllowSubscriber
	return inGroup("pubsub", "2.0.0", []*command.Spec{
		{Name: "subscribe", Usage: "channel [channel ...]", Summary: "Listen for events with these names", Flags: flags,
			Channels: command.ChannelSpec{Flags: command.ChannelSubscribe, First: 1, Last: -1},
			Handler:  handler(func(c *client, args [][]byte) { c.subscribe("subscribe", &c.subscriptions.channels, args[1:]) })},
		{Name: "psubscribe", Usage: "pattern [pattern ...]", Summary: "Listen for events whose names match", Flags: flags,
			Channels: command.ChannelSpec{Flags: command.ChannelSubscribe | command.ChannelPattern, First: 1, Last: -1},
			Handler:  handler(func(c *client, args [][]byte) { c.subscribe("psubscribe", &c.subscriptions.patterns, args[1:]) })},
		{Name: "unsubscribe", Usage: "[channel [channel ...]]", Summary: "Stop listening for events", Flags: flags,
			Handler: handler(func(c *client, args [][]byte) { c.unsubscribe("unsubscribe", &c.subscriptions.channels, args[1:]) })},
		{Name: "punsubscribe", Usage: "[pattern [pattern ...]]", Summary: "Stop listening for patterns", Flags: flags,
			Handler: handler(func(c *client, args [][]byte) { c.unsubscribe("punsubscribe", &c.subscriptions.patterns, args[1:]) })},
		{Name: "publish", Usage: "channel message", Summary: "Refused: only the node publishes events", Flags: command.PubSub,
			Handler: refuseWith(errPublish)},
	})
}

// subscriptions are what a client listens for.
type subscriptions struct {
	channels, patterns []string
	feed               *feed // nil while there are no subscriptions
}

func (s *subscriptions) count() int { return len(s.channels) + len(s.patterns) }

// inSubscriberMode reports whether the client has subscriptions and uses RESP2, in which a client cannot tell most replies from messages.
func (c *client) inSubscriberMode() bool { return c.subscriptions.count() > 0 && !c.out.RESP3() }

// subscribe adds names to list, which holds either the client's channels or its patterns. cmdName is the name of the command, for the
// replies.
func (c *client) subscribe(cmdName string, list *[]string, names [][]byte) {
	var added []string
	for _, name := range names {
		if len(name) > maxNameBytes {
			c.out.Error(errNameLength)
			return
		}
		if !slices.Contains(*list, string(name)) {
			added = append(added, string(name))
		}
	}
	if c.subscriptions.count()+len(added) > maxSubscriptions {
		c.out.Error(errSubscriptions)
		return
	}
	if c.subscriptions.feed == nil {
		f := c.srv.events.openFeed(c.disconnect)
		c.subscriptions.feed = f
		c.srv.running.Go(panics.Guard(c.srv.options.Fatal, func() { c.deliver(f) }))
	}
	for _, name := range names {
		if !slices.Contains(*list, string(name)) {
			*list = append(*list, string(name))
		}
		c.confirm(cmdName, string(name))
	}
}

// unsubscribe removes names from list, which holds either the client's channels or its patterns. If names is empty, it empties list.
func (c *client) unsubscribe(cmdName string, list *[]string, names [][]byte) {
	if len(names) == 0 {
		for _, name := range *list {
			names = append(names, []byte(name))
		}
	}
	for _, name := range names {
		*list = slices.DeleteFunc(*list, func(other string) bool { return other == string(name) })
		c.confirm(cmdName, string(name))
	}
	if len(names) == 0 {
		c.out.Push(3)
		c.out.Text(cmdName)
		c.out.Null()
		c.out.Int(int64(c.subscriptions.count()))
	}
	if c.subscriptions.count() == 0 {
		c.unsubscribeAll()
	}
}

// unsubscribeAll ends all subscriptions, without a reply.
func (c *client) unsubscribeAll() {
	if f := c.subscriptions.feed; f != nil {
		c.srv.events.closeFeed(f)
	}
	c.subscriptions = subscriptions{}
}

// confirm writes the reply for one channel or pattern.
func (c *client) confirm(cmdName, name string) {
	c.out.Push(3)
	c.out.Text(cmdName)
	c.out.Text(name)
	c.out.Int(int64(c.subscriptions.count()))
}

// deliver sends the events of a feed to the client, until the feed ends.
func (c *client) deliver(f *feed) {
	for events := range f.events {
		c.mu.Lock()
		if !c.mayListen() {
			c.disconnect()
		} else if c.subscriptions.feed == f {
			for _, e := range events {
				c.writeEvent(e)
				c.flush()
			}
		}
		c.mu.Unlock()
	}
}

// mayListen reports whether the client's user still has permission for all of the client's subscriptions.
func (c *client) mayListen() bool {
	allows := func(names []string, arePatterns bool) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return !c.user.MayListen(name, arePatterns) })
	}
	if c.user == nil {
		return true
	}
	return c.user.Valid() && allows(c.subscriptions.channels, false) && allows(c.subscriptions.patterns, true)
}

// writeEvent writes a message for each subscription that matches an event.
func (c *client) writeEvent(e event) {
	message := func(words ...string) {
		c.out.Push(len(words))
		for _, w := range words {
			c.out.Text(w)
		}
	}
	if slices.Contains(c.subscriptions.channels, e.channel) {
		message("message", e.channel, e.text)
	}
	for _, pattern := range c.subscriptions.patterns {
		if glob.Match([]byte(pattern), []byte(e.channel)) {
			message("pmessage", pattern, e.channel, e.text)
		}
	}
}
