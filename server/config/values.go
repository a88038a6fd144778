package config

import (
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/consistency"
)

// SavePoint asks for a snapshot once the duration After has passed since the last snapshot, and there have been at least Changes writes
// since then.
type SavePoint struct {
	After   time.Duration
	Changes uint64
}

var errSavePoints = errors.New("Invalid save parameters")

// ParseSavePoints parses the value of the save parameter: two numbers, seconds and changes, for each save point.
func ParseSavePoints(value string) ([]SavePoint, error) {
	words := strings.Fields(value)
	if len(words)%2 != 0 {
		return nil, errSavePoints
	}
	var points []SavePoint
	for ; len(words) > 0; words = words[2:] {
		seconds, err1 := strconv.ParseInt(words[0], 10, 32)
		changes, err2 := strconv.ParseUint(words[1], 10, 31)
		if err1 != nil || err2 != nil || seconds < 1 {
			return nil, errSavePoints
		}
		points = append(points, SavePoint{time.Duration(seconds) * time.Second, changes})
	}
	return points, nil
}

func checkSavePoints(value string) (string, error) {
	points, err := ParseSavePoints(value)
	words := make([]string, 0, 2*len(points))
	for _, p := range points {
		words = append(words, strconv.FormatInt(int64(p.After/time.Second), 10), strconv.FormatUint(p.Changes, 10))
	}
	return strings.Join(words, " "), err
}

// Percentile is an element of latency-tracking-info-percentiles, from 0 to 100.
type Percentile float64

// String returns the percentile with up to six decimal places, as Redis writes it.
func (p Percentile) String() string {
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(float64(p), 'f', 6, 64), "0"), ".")
}

var (
	errPercentile      = errors.New("Invalid latency-tracking-info-percentiles parameters")
	errPercentileRange = errors.New("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]")
)

// ParsePercentiles reads latency-tracking-info-percentiles.
func ParsePercentiles(value string) ([]Percentile, error) {
	var list []Percentile
	for word := range strings.FieldsSeq(value) {
		p, err := strconv.ParseFloat(word, 64)
		switch {
		case err != nil || math.IsNaN(p) || strings.Contains(word, "_"): // ParseFloat reads 5_0 as 50
			return nil, errPercentile
		case p < 0 || p > 100:
			return nil, errPercentileRange
		}
		list = append(list, Percentile(p))
	}
	return list, nil
}

func checkPercentiles(value string) (string, error) {
	list, err := ParsePercentiles(value)
	var words []string
	for _, p := range list {
		words = append(words, p.String())
	}
	return strings.Join(words, " "), err
}

var (
	errMemoryOrPercent = errors.New("argument must be a memory or percent value")
	errPercent         = errors.New("percentage argument must be less or equal to 100")
)

// checkClientMemory checks maxmemory-clients: bytes, or a percentage of maxmemory.
func checkClientMemory(value string) (string, error) {
	if number, percent := strings.CutSuffix(value, "%"); percent {
		n, ok := fsm.ParseInt([]byte(number))
		switch {
		case !ok || n < 0:
			return "", errMemoryOrPercent
		case n > 100:
			return "", errPercent
		case n == 0:
			return "0", nil
		}
		return value, nil
	}
	n, ok := parameter.ParseMemory(value)
	if !ok {
		return "", errMemoryOrPercent
	}
	return strconv.FormatInt(n, 10), nil
}

// ClientMemory returns the value of maxmemory-clients in bytes, given the value of maxmemory; 0 means no limit.
func (c *Config) ClientMemory(maxmemory int64) int64 {
	value := c.Get("maxmemory-clients")
	number, percent := strings.CutSuffix(value, "%")
	n, _ := strconv.ParseInt(number, 10, 64)
	if percent {
		return maxmemory / 100 * n
	}
	return n
}

func checkLevel(value string) (string, error) {
	l, err := consistency.Parse(value)
	if err != nil {
		return "", err
	}
	return l.String(), nil
}

// minMaxLogBytes is the smallest limit that the log can stay within, in bytes.
const minMaxLogBytes = 8 << 20

var errMaxLog = fmt.Errorf("argument must be 0, or %d at least", minMaxLogBytes)

func checkMaxLog(value string) (string, error) {
	if bytes, err := strconv.ParseInt(value, 10, 64); err != nil || (bytes != 0 && bytes < minMaxLogBytes) {
		return "", errMaxLog
	}
	return value, nil
}

var errJoin = errors.New("argument must be host:port, or several of them separated by commas")

// checkJoin checks the join parameter: host:port[,host:port…], or host and port as two words, like replicaof in redis.conf. "no one" is the
// same as an empty value.
func checkJoin(value string) (string, error) {
	words := strings.Fields(value)
	switch {
	case len(words) == 0, len(words) == 2 && strings.EqualFold(value, "no one"):
		return "", nil
	case len(words) == 2:
		value = net.JoinHostPort(words[0], words[1])
	case len(words) > 2:
		return "", errJoin
	}
	for addr := range strings.SplitSeq(value, ",") {
		host, port, err := net.SplitHostPort(addr)
		if err != nil || host == "" || port == "" {
			return "", errJoin
		}
	}
	return value, nil
}

// userLine returns the value of a user line: the name and the rules of the user. Passwords are replaced by their hashes.
// The result is a single line. A rule that restricts a command's first argument is quoted if necessary, so that it stays one word.
func userLine(words []string) string {
	for i, w := range words {
		if i > 0 && strings.HasPrefix(w, ">") {
			words[i] = "#" + acl.Hash([]byte(w[1:]))
		} else {
			words[i] = strings.ReplaceAll(acl.QuoteRule(w), "\n", " ")
		}
	}
	return strings.Join(words, " ")
}

// checkHost rejects a host that would add fields or lines to INFO, CLUSTER NODES or the events of Sentinel.
func checkHost(host string) (string, error) {
	if strings.ContainsFunc(host, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) || r == ',' }) {
		return "", errors.New("the host must not contain spaces, commas or control characters")
	}
	return host, nil
}

// AnnouncedPort returns the client port that this node announces to other nodes and their clients. As in Redis, it is the TLS port if that
// is the only one, or if tls-replication is set and there is a TLS port.
func (c *Config) AnnouncedPort() int64 {
	if c.Int("port") == 0 || (c.Bool("tls-replication") && c.Int("tls-port") != 0) {
		return c.Int("tls-port")
	}
	return c.Int("port")
}
