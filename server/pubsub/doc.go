// Package pubsub delivers PUBLISH messages and keyspace events to the subscribers of a node.
//
// PUBLISH is a log entry, so every node applies it and calls Hub.Publish for its own subscribers. Everybody gets all messages in the order
// of the log. Keyspace events are not in the log: each node generates them while it applies entries and executes reads (see Observer).
//
// The Hub knows who has subscribed to what. It is called with the lock of the state machine (the "machine") held, so code that holds the
// Hub's mutex must never wait for the machine. A Subscriber holds the subscriptions of one client.
package pubsub
