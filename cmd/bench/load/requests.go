package load

import (
	"crypto/sha1"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"
)

// Command is a command that a load can send.
type Command int

// The commands. HSet, ZAdd and LPush each add elements to a single large value. Prepared uses the keys in its requests. The others pick one
// of the Options.Keys keys at random.
const (
	Get Command = iota
	Set
	Incr
	HSet
	ZAdd
	LPush
	Transaction // MULTI, INCR, EXPIRE and EXEC on one key, which count as one command
	Script      // EVALSHA of TokenBucket on one key
	Prepared    // a random request from Options.Requests
	SetOnce     // Set wrapped in RAFT ONCE, with a new random token of 32 bytes
	Exchanged   // a random exchange from Options.Exchanges
)

// TokenBucket is a rate limiter in Lua. The servers must have loaded it before a run with Script. Its argument is the time in ms.
const TokenBucket = `local capacity, perMs, now = 100, 0.01, tonumber(ARGV[1])
local stored = redis.call('HMGET', KEYS[1], 'left', 'at')
local left = capacity
if stored[1] then left = math.min(capacity, stored[1] + (now - stored[2]) * perMs) end
local taken = left >= 1 and 1 or 0
redis.call('HSET', KEYS[1], 'left', left - taken, 'at', ARGV[1])
redis.call('EXPIRE', KEYS[1], 3600)
return taken`

// replies returns the number of replies that the command gets.
func (c Command) replies() int {
	if c == Transaction {
		return 4
	}
	return 1
}

const keySize = 16

// requests builds requests in RESP.
type requests struct {
	o        *Options
	weights  int // the sum of the weights
	random   *rand.Rand
	next     int     // the next key, if o.Fill
	connKeys []int32 // the keys of the current connection; nil for all
	text     []byte  // random letters; each value is a slice of them
	key      [keySize]byte
	token    [32]byte
	turn     int    // commands so far, if o.InTurn
	sha      []byte // the SHA-1 of TokenBucket, in hexadecimal
}

func newRequests(o *Options) *requests {
	r := &requests{o: o, random: rand.New(rand.NewPCG(rand.Uint64(), 0)), text: make([]byte, 1<<20+o.ValueSize)}
	r.sha = fmt.Appendf(nil, "%x", sha1.Sum([]byte(TokenBucket)))
	for _, s := range o.Mix {
		r.weights += s.Weight
	}
	for i := range r.text {
		r.text[i] = byte('a' + r.random.IntN(26))
	}
	return r
}

// choose returns the command to send next.
func (r *requests) choose() Command {
	at := r.random.IntN(r.weights)
	if r.o.InTurn {
		at = r.turn % r.weights
		r.turn++
	}
	for _, s := range r.o.Mix {
		at -= s.Weight
		if at < 0 {
			return s.Command
		}
	}
	return r.o.Mix[0].Command
}

// appendCommand appends a request.
func (r *requests) appendCommand(b []byte, c Command) []byte {
	switch c {
	case Get:
		return AppendRequest(b, "GET", r.nextKey("key:"))
	case Set:
		return AppendRequest(b, "SET", r.nextKey("key:"), r.value())
	case SetOnce:
		return AppendRequest(b, "RAFT", []byte("ONCE"), r.nextToken(), []byte("SET"), r.nextKey("key:"), r.value())
	case Incr:
		return AppendRequest(b, "INCR", r.nextKey("num:"))
	case HSet:
		return AppendRequest(b, "HSET", []byte("hash"), r.nextKey("fld:"), r.value())
	case ZAdd:
		return AppendRequest(b, "ZADD", []byte("zset"), strconv.AppendInt(nil, int64(r.random.IntN(1e6)), 10), r.nextKey("mem:"))
	case Transaction:
		key := r.nextKey("txn:")
		b = AppendRequest[string](b, "MULTI")
		b = AppendRequest(b, "INCR", key)
		b = AppendRequest(b, "EXPIRE", key, []byte("3600"))
		return AppendRequest[string](b, "EXEC")
	case Script:
		return AppendRequest(b, "EVALSHA", r.sha, []byte("1"), r.nextKey("lim:"), strconv.AppendInt(nil, time.Now().UnixMilli(), 10))
	case Prepared:
		return append(b, r.o.Requests[r.random.IntN(len(r.o.Requests))]...)
	default:
		return AppendRequest(b, "LPUSH", []byte("list"), r.value())
	}
}

// nextKey returns a key of 16 bytes, which is valid until the next call.
func (r *requests) nextKey(prefix string) []byte {
	n := r.random.IntN(r.o.Keys)
	if r.o.Fill {
		n = r.next
		r.next++
	} else if r.connKeys != nil {
		n = int(r.connKeys[n%len(r.connKeys)])
	}
	return formatKey(r.key[:], prefix, n)
}

// nextToken returns 128 random bits in hexadecimal, which are valid until the next call.
func (r *requests) nextToken() []byte {
	var bits [16]byte
	binary.LittleEndian.PutUint64(bits[:], r.random.Uint64())
	binary.LittleEndian.PutUint64(bits[8:], r.random.Uint64())
	return hex.AppendEncode(r.token[:0], bits[:])
}

// formatKey overwrites all of b with prefix followed by n in decimal, padded with leading zeros.
func formatKey(b []byte, prefix string, n int) []byte {
	for i := len(b) - 1; i >= len(prefix); i-- {
		b[i] = byte('0' + n%10)
		n /= 10
	}
	copy(b, prefix)
	return b
}

// Key returns the name of key n, counting from 0.
func Key(n int) string { return string(formatKey(make([]byte, keySize), "key:", n)) }

func (r *requests) value() []byte {
	from := r.random.IntN(1 << 20)
	return r.text[from : from+r.o.ValueSize]
}

func appendWait(b []byte, replicas int) []byte {
	return AppendRequest(b, "WAIT", strconv.AppendInt(nil, int64(replicas), 10), []byte("1000"))
}

// AppendRequest appends a command in RESP.
func AppendRequest[T string | []byte](b []byte, name string, args ...T) []byte {
	b = append(b, '*')
	b = strconv.AppendInt(b, int64(len(args)+1), 10)
	b = append(b, "\r\n"...)
	b = appendBulk(b, name)
	for _, a := range args {
		b = appendBulk(b, a)
	}
	return b
}

func appendBulk[T string | []byte](b []byte, s T) []byte {
	b = append(b, '$')
	b = strconv.AppendInt(b, int64(len(s)), 10)
	b = append(b, "\r\n"...)
	b = append(b, s...)
	return append(b, "\r\n"...)
}
