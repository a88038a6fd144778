// Package push sends messages to clients that did not ask for them: pub/sub messages, invalidations for client-side caching, and the
// commands that MONITOR shows.
//
// Messages come from the goroutine that applies entries, with the lock of the state machine (the "machine") held, and from the sessions of
// other clients. None of these senders can wait for a slow client. So each session has an Outbox, which keeps messages until they can be
// sent, and a Budget limits the time that notifying clients takes while an entry is applied.
package push
