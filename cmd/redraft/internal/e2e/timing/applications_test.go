package timing

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// An application uses the server's time as real programs do. It returns a summary of what happened. The summary does not depend on how fast
// the machine is: a sleep only gives a lower bound, and where an upper bound matters, the application measures it.
type application struct {
	name string
	run  func(place) string
	want string // what Redis 8.6 gives
}

func applications() []application {
	return []application{
		{"sliding window, many connections", windowFromManyConnections, "20 of 80 allowed"},
		{"sliding window, one pipeline", windowInPipeline, "20 of 80 allowed"},
		{"sliding window, two groups", windowAcrossGroups, "20 of 40 allowed"},
		{"sliding window, idle", windowAfterPause, "allowed again"},
		{"GCRA, burst", gcraBurst, "5 of 30 allowed"},
		{"GCRA, idle", gcraAfterPause, "allowed after each retry time"},
		{"delayed queue", delayedQueue, "[first second third]"},
		{"lease", lease, "[EVAL EVAL_RO FCALL_RO MULTI] saw the end"},
		{"lock", lock, "taken over, fences increase"},
	}
}

// TestApplications checks that the applications get the results of Redis. TestApplicationsAgainstRedis checks what those are.
func TestApplications(t *testing.T) {
	t.Parallel()
	for name, start := range clusters() {
		t.Run(name, func(t *testing.T) {
			harness.Simulated(t, func(t *harness.T) {
				for _, p := range start(t) {
					for _, app := range applications() { // one at a time, so that the cluster is idle while an application sleeps
						if got := app.run(p); got != app.want {
							t.Errorf("%s: %s: got %q, want %q", p.name, app.name, got, app.want)
						}
					}
				}
			})
		})
	}
}

// TestApplicationsAgainstRedis runs the applications in real time, on Redis 8.6 and on clusters, and compares the results.
func TestApplicationsAgainstRedis(t *testing.T) { harness.Loopback(t, testApplicationsAgainstRedis) }

func testApplicationsAgainstRedis(t *harness.T) {
	places := []place{{t, "redis", t.StartReference(redistest.Redis86), "{r}", "{r}"}}
	for _, start := range clusters() {
		places = append(places, start(t)...)
	}
	for _, app := range applications() {
		results := make([]string, len(places))
		for i, p := range places {
			results[i] = app.run(p)
			if results[i] != results[0] {
				t.Errorf("%s: %s: got %q, but Redis gives %q", p.name, app.name, results[i], results[0])
			}
		}
		if results[0] != app.want {
			t.Errorf("%s: Redis gives %q, but TestApplications expects %q", app.name, results[0], app.want)
		}
	}
}

// clusters returns functions that start a cluster, and return its places.
func clusters() map[string]func(*harness.T) []place {
	return map[string]func(*harness.T) []place{
		"one group": func(t *harness.T) []place { return replicatedPlaces(t, t.StartCluster(3, harness.AvoidElections()...)) },
		"sharded":   func(t *harness.T) []place { return shardedPlaces(t, t.StartSpread(4, harness.AvoidElections()...)) },
	}
}

// slidingWindow allows ARGV[1] requests in ARGV[2] µs. It names each request after its time, and only reads if it refuses.
const slidingWindow = withNow + `
if redis.call('ZCOUNT', KEYS[#KEYS], now - ARGV[2], '+inf') >= tonumber(ARGV[1]) then return 0 end
redis.call('ZREMRANGEBYSCORE', KEYS[#KEYS], 0, now - ARGV[2] - 1)
redis.call('ZADD', KEYS[#KEYS], now, t[1] .. '.' .. t[2])
return 1`

func windowRequest(key string, limit int, window time.Duration) []string {
	return []string{"EVAL", slidingWindow, "1", key, strconv.Itoa(limit), micros(window)}
}

// burst sends a request from several connections at once, in pipelines of the given depth. Each reply is 1 if the request is allowed.
func burst(p place, connections, depth int, request func(connection int) []string) string {
	var allowed atomic.Int64
	var clients sync.WaitGroup
	for i := range connections {
		c := p.connect()
		clients.Go(func() {
			for range depth {
				c.send(request(i)...)
			}
			for range depth {
				allowed.Add(number(c.receive()))
			}
		})
	}
	clients.Wait()
	return fmt.Sprintf("%d of %d allowed", allowed.Load(), connections*depth)
}

func windowFromManyConnections(p place) string {
	return burst(p, 40, 2, func(int) []string { return windowRequest(p.key("many"), 20, time.Hour) })
}

func windowInPipeline(p place) string {
	return burst(p, 1, 80, func(int) []string { return windowRequest(p.key("pipeline"), 20, time.Hour) })
}

// windowAcrossGroups shares a window between scripts that run in its group, and scripts that run in the group of another key.
func windowAcrossGroups(p place) string {
	return burst(p, 4, 10, func(connection int) []string {
		if connection%2 == 0 {
			return windowRequest(p.key("across"), 20, time.Hour)
		}
		return []string{"EVAL", slidingWindow, "2", p.farTag + "other", p.key("across"), "20", micros(time.Hour)}
	})
}

const shortWhile = 60 * time.Millisecond

// tolerance covers the rounding of times to ms, and the difference between the time in a log and the test's clock.
const tolerance = 15 * time.Millisecond

func windowAfterPause(p place) string {
	c, request := p.connect(), windowRequest(p.key("idle"), 1, shortWhile)
	began := time.Now()
	c.do(request...)
	for range 10 { // refusals, after which the node expects that the script does not write
		allowed := number(c.do(request...)) == 1
		if allowed && time.Since(began) < shortWhile-tolerance {
			return "allowed too early"
		}
	}
	time.Sleep(shortWhile + tolerance)
	if number(c.do(request...)) != 1 {
		return "still refused"
	}
	return "allowed again"
}

// gcra allows a request every ARGV[1] µs, and bursts of ARGV[2]. It returns 0, or the µs after which to try again. It writes only if it
// allows the request.
const gcra = withNow + `
local due = math.max(tonumber(redis.call('GET', KEYS[1])) or now, now) + ARGV[1]
local wait = due - ARGV[1] * ARGV[2] - now
if wait > 0 then return wait end
redis.call('SET', KEYS[1], string.format('%.0f', due), 'EX', 86400)
return 0`

func gcraBurst(p place) string {
	script := "local function wait() " + gcra + " end return wait() == 0 and 1 or 0"
	return burst(p, 10, 3, func(int) []string { return []string{"EVAL", script, "1", p.key("burst"), micros(time.Hour), "5"} })
}

func gcraAfterPause(p place) string {
	c, request := p.connect(), []string{"EVAL", gcra, "1", p.key("gcra"), micros(shortWhile), "1"}
	c.do(request...)
	for range 2 {
		wait := time.Duration(number(c.do(request...))) * time.Microsecond
		if wait == 0 { // the machine is slow
			continue
		}
		if wait > shortWhile {
			return fmt.Sprint("told to wait for ", wait)
		}
		time.Sleep(wait + tolerance)
		if number(c.do(request...)) != 0 {
			return "refused after the retry time"
		}
	}
	return "allowed after each retry time"
}

// delayedQueue schedules jobs, and polls for them with a script that writes only if a job is due.
func delayedQueue(p place) string {
	const (
		schedule = withNow + "return redis.call('ZADD', KEYS[1], now + ARGV[2], ARGV[1])"
		takeDue  = withNow + `local job = redis.call('ZRANGEBYSCORE', KEYS[1], 0, now, 'LIMIT', 0, 1)[1]
			if job then redis.call('ZREM', KEYS[1], job) end
			return job`
	)
	c, key := p.connect(), p.key("jobs")
	jobs := []string{"first", "second", "third"}
	delay := func(i int) time.Duration { return time.Duration(i+1) * shortWhile / 2 }
	began := time.Now()
	for i, job := range jobs {
		c.do("EVAL", schedule, "1", key, job, micros(delay(i)))
	}
	scheduled := time.Now()
	var taken []any
	for len(taken) < len(jobs) {
		mustBeDue := time.Since(scheduled) > delay(len(taken))+tolerance
		job := c.do("EVAL", takeDue, "1", key)
		switch {
		case job == nil && mustBeDue:
			return fmt.Sprint(taken, " and then no job, although one was due")
		case job == nil:
			time.Sleep(shortWhile / 6)
		case time.Since(began) < delay(len(taken))-tolerance:
			return fmt.Sprint(taken, " and then a job that was not due")
		default:
			taken = append(taken, job)
		}
	}
	return fmt.Sprint(taken)
}

// lease stores the end of a lease as a value, so nothing expires. Clients ask in several ways whether it is still held, without writing.
func lease(p place) string {
	const (
		grant  = withNow + "return redis.call('SET', KEYS[1], string.format('%.0f', now + ARGV[1]))"
		isHeld = withNow + "return tonumber(redis.call('GET', KEYS[1])) > now and 1 or 0"
	)
	c, key := p.connect(), p.key("lease")
	c.do("FUNCTION", "LOAD", "REPLACE", "#!lua name=lease\n"+
		"redis.register_function{function_name='held', flags={'no-writes'}, callback=function(KEYS) "+isHeld+" end}")
	ask := func(way string) any {
		switch way {
		case "FCALL_RO":
			return c.do(way, "held", "1", key)
		case "MULTI":
			c.do(way)
			c.do("EVAL_RO", isHeld, "1", key)
			return append(elements(c.do("EXEC")), nil)[0]
		}
		return c.do(way, isHeld, "1", key)
	}
	var sawEnd []string
	for _, way := range []string{"EVAL", "EVAL_RO", "FCALL_RO", "MULTI"} {
		began := time.Now()
		c.do("EVAL", grant, "1", key, micros(shortWhile))
		held := ask(way) == int64(1)
		if !held && time.Since(began) < shortWhile-tolerance {
			return way + " saw the end too early"
		}
		time.Sleep(shortWhile + tolerance)
		if ask(way) == int64(0) {
			sawEnd = append(sawEnd, way)
		}
	}
	return fmt.Sprint(sawEnd, " saw the end")
}

// lock takes a lock with a TTL, and lets it run out. Each owner gets its time as a fencing token.
func lock(p place) string {
	const acquire = withNow + `if redis.call('EXISTS', KEYS[1]) == 1 then return 0 end
		redis.call('SET', KEYS[1], 'owner', 'PX', ARGV[1])
		return now`
	request := []string{"EVAL", acquire, "1", p.key("lock"), millis(shortWhile)}
	owner, rival := p.connect(), p.connect()
	began := time.Now()
	first := number(owner.do(request...))
	stolen := number(rival.do(request...)) != 0
	if stolen && time.Since(began) < shortWhile-tolerance {
		return "two owners"
	}
	time.Sleep(shortWhile + tolerance)
	second := number(rival.do(request...))
	if first == 0 || second < first+(shortWhile-tolerance).Microseconds() {
		return fmt.Sprintf("fences %d and %d", first, second)
	}
	return "taken over, fences increase"
}
