package transfer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	eventsParameter = "notify-keyspace-events"
	pongTimeout     = 30 * time.Second // a subscription that does not answer within this time counts as lost
	keySetBytes     = 64 << 20         // the most memory that a keySet may use
	keyOverhead     = 48               // bytes that a key takes in a keySet, in addition to its name
)

// A keySet holds names of keys by database, up to keySetBytes. Any goroutine may use it.
type keySet struct {
	mu         sync.Mutex
	keys       map[int]map[string]bool
	bytes      int
	overflowed bool // a key was left out
}

func (s *keySet) add(db int, key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keys[db][key] {
		return
	}
	if s.bytes+len(key)+keyOverhead > keySetBytes {
		s.overflowed = true
		return
	}
	if s.keys == nil {
		s.keys = map[int]map[string]bool{}
	}
	if s.keys[db] == nil {
		s.keys[db] = map[string]bool{}
	}
	s.keys[db][key] = true
	s.bytes += len(key) + keyOverhead
}

// take removes all keys, and returns them.
func (s *keySet) take() map[int]map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	keys := s.keys
	s.keys = nil
	s.bytes = 0
	return keys
}

// filling reports whether the set is so full that it should be emptied with take soon.
func (s *keySet) filling() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytes > keySetBytes/4
}

// takeOverflow reports whether a key was left out since the previous call.
func (s *keySet) takeOverflow() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	overflowed := s.overflowed
	s.overflowed = false
	return overflowed
}

// A watcher collects the keys that change on one master, using keyspace events. Its methods are called by one goroutine at a time.
type watcher struct {
	master  *server
	changed keySet
	streams keySet // all streams that were seen; see importer.noteStream

	switched      bool              // the CONFIG SET that enables events was sent, and not rejected
	original, own string            // eventsParameter before and after the CONFIG SET; own is empty if unknown
	trusted       bool              // the parameter cannot be read, and the user says that events are on
	fingerprint   string            // the result of readFingerprint at the last call of missed
	writeCounters map[string]string // the result of readWriteCounters at the start

	subscription *redis.PubSub
	heard        atomic.Bool   // an event has arrived
	pongs        chan struct{} // gets the reply to PING
	ended        chan struct{} // closed when the subscription fails or is closed
}

// hasAllEvents reports whether a value of eventsParameter enables events for all kinds of change.
func hasAllEvents(value string) bool {
	return strings.Contains(value, "A") && strings.ContainsAny(value, "KE")
}

// setting returns the value of eventsParameter.
func (w *watcher) setting(ctx context.Context) (string, error) {
	reply, err := w.master.database(0).do(ctx, "CONFIG", "GET", eventsParameter)
	if err == nil && len(asList(reply)) != 2 {
		err = fmt.Errorf("%s does not show %s", w.master.addr, eventsParameter)
	}
	return asText(element(reply, 1)), err
}

// start enables events if they are off, and subscribes to them. If trust is set and the setting cannot be read, start assumes that events
// are on. The caller must call close, even after an error.
func (w *watcher) start(ctx context.Context, trust bool, p *progress) (err error) {
	w.original, err = w.setting(ctx)
	switch {
	case err != nil && !trust:
		return err
	case err != nil:
		w.trusted = true
	case !hasAllEvents(w.original):
		_, err := w.master.database(0).do(ctx, "CONFIG", "SET", eventsParameter, w.original+"EA")
		w.switched = !isReply(err) // after a network error, it may have been applied
		if err != nil {
			return err
		}
		p.say("%s: keyspace events are switched on; at the end %s is set to %q again", w.master.addr, eventsParameter, w.original)
		w.own, err = w.setting(ctx) // read it back, because the server reorders the letters
		if err != nil {
			return err
		}
	}
	w.fingerprint, err = w.readFingerprint(ctx)
	if err != nil {
		return err
	}
	w.writeCounters, err = w.readWriteCounters(ctx)
	if err != nil {
		return err
	}
	return w.subscribe(ctx)
}

// subscribe subscribes to keyspace events, and waits for the master's confirmation. Any later error ends the subscription, because go-redis
// would otherwise reconnect silently, and lost events would go unnoticed.
func (w *watcher) subscribe(ctx context.Context) error {
	subscription := w.master.database(0).client().PSubscribe(ctx, "__key*@*__:*")
	if _, err := subscription.ReceiveTimeout(ctx, pongTimeout); err != nil {
		_ = subscription.Close()
		return fmt.Errorf("%s: PSUBSCRIBE: %w", w.master.addr, err)
	}
	w.subscription = subscription
	w.pongs = make(chan struct{}, 1)
	w.ended = make(chan struct{})
	go w.receive(context.WithoutCancel(ctx))
	return nil
}

// receive reads from the subscription until it ends.
func (w *watcher) receive(ctx context.Context) {
	defer close(w.ended)
	for {
		message, _ := w.subscription.Receive(ctx)
		switch m := message.(type) {
		case *redis.Message:
			if db, key, ok := parseEvent(m.Channel, m.Payload); ok {
				w.changed.add(db, key)
				w.heard.Store(true)
			}
		case *redis.Pong:
			select {
			case w.pongs <- struct{}{}:
			default:
			}
		default: // an error, or the confirmation that go-redis has resubscribed after an error
			return
		}
	}
}

// parseEvent returns the key that a message on __keyspace@db__:key or __keyevent@db__:event is about.
func parseEvent(channel, payload string) (db int, key string, ok bool) {
	kind, rest, _ := strings.Cut(channel, "@")
	number, key, _ := strings.Cut(rest, "__:")
	if kind == "__keyevent" {
		key = payload
	}
	db, err := strconv.Atoi(number)
	isEvent := kind == "__keyevent" || kind == "__keyspace"
	return db, key, isEvent && err == nil && db >= 0
}

func (w *watcher) unsubscribe() {
	if w.subscription != nil {
		_ = w.subscription.Close()
		<-w.ended
		w.subscription = nil
	}
}

// readFingerprint returns a string that changes whenever keys may have changed without events: after FLUSHDB, FLUSHALL or SWAPDB, after the
// master has loaded the data of another server, and after a change to its configuration.
func (w *watcher) readFingerprint(ctx context.Context) (string, error) {
	stats, err := w.master.info(ctx, "commandstats")
	if err != nil {
		return "", err
	}
	if len(stats) == 0 {
		return "", fmt.Errorf("%s hides INFO commandstats, so FLUSHDB would go unnoticed", w.master.addr)
	}
	replication, err := w.master.info(ctx, "replication")
	if err != nil {
		return "", err
	}
	if replication["role"] == "slave" || replication["forwards_writes"] == "1" { // the latter is a follower with replica-role master
		return "", fmt.Errorf("%s is a replica, so a full resynchronization would go unnoticed", w.master.addr)
	}
	fingerprint := replication["master_replid"]
	for _, name := range []string{"flushdb", "flushall", "swapdb", "config|set", "config|resetstat"} {
		fingerprint += " " + stats["cmdstat_"+name]
	}
	if w.trusted {
		return fingerprint, nil
	}
	setting, err := w.setting(ctx)
	if err == nil && !hasAllEvents(setting) {
		err = errEventsOff
	}
	return fingerprint, err
}

var errEventsOff = errors.New("keyspace events were switched off")

// missed waits until the events of all earlier writes have arrived. If w.changed may lack a change that happened since the last call,
// missed returns the reason. After an error the watcher is no longer usable.
func (w *watcher) missed(ctx context.Context) (reason string, err error) {
	if !w.answersPing(ctx) {
		reason = "the subscription to keyspace events was lost"
		w.unsubscribe()
		if err := w.subscribe(ctx); err != nil {
			return "", err
		}
	}
	fingerprint, err := w.readFingerprint(ctx)
	if fingerprint != w.fingerprint {
		reason = "a database was flushed or swapped, or the configuration has changed"
		w.fingerprint = fingerprint
	}
	overflowed := w.changed.takeOverflow()
	if overflowed {
		reason = "too many keys have changed"
	}
	return reason, err
}

// answersPing reports whether the subscription still works. The reply to PING comes after all events that were published earlier.
func (w *watcher) answersPing(ctx context.Context) bool {
	if w.subscription.Ping(ctx) != nil {
		return false
	}
	select {
	case <-w.pongs:
		return true
	case <-w.ended:
	case <-time.After(pongTimeout):
	case <-ctx.Done():
	}
	return false
}

// close ends the subscription, and restores the setting unless somebody else has changed it since.
func (w *watcher) close(ctx context.Context, p *progress) {
	w.unsubscribe()
	if !w.switched {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTimeout)
	defer cancel()
	now, err := w.setting(ctx)
	if err == nil && (now == w.own || w.own == "") {
		_, err = w.master.database(0).do(ctx, "CONFIG", "SET", eventsParameter, w.original)
	}
	if err != nil {
		p.say("warning: send CONFIG SET %s %q to %s yourself: %v", eventsParameter, w.original, w.master.addr, err)
	}
}
