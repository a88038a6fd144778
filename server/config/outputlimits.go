package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// ClientClass is a class of clients with its own output limit.
type ClientClass byte

// The classes of clients, in the order of CONFIG GET.
const (
	NormalClient ClientClass = iota
	ReplicaClient
	PubSubClient // a subscriber
	clientClasses
)

// ParseClientClass reads the name of a class, ignoring case.
func ParseClientClass(word string) (ClientClass, bool) {
	word = strings.ToLower(word)
	if word == "replica" {
		return ReplicaClient, true
	}
	for class := range clientClasses {
		if word == class.String() {
			return class, true
		}
	}
	return 0, false
}

// String returns the name of the class in CONFIG GET.
func (c ClientClass) String() string { return [clientClasses]string{"normal", "slave", "pubsub"}[c] }

// OutputLimit limits a client's pending output. The client is disconnected when the output reaches Hard bytes, or stays at Soft bytes for
// the given number of Seconds. 0 bytes means no limit.
type OutputLimit struct{ Hard, Soft, Seconds int64 }

// OutputLimits holds the limit of each class.
type OutputLimits [clientClasses]OutputLimit

const defaultOutputLimits = "normal 1073741824 268435456 60 slave 268435456 67108864 60 pubsub 33554432 8388608 60"

var (
	errLimitClass  = errors.New("Invalid client class specified in buffer limit configuration.")
	errLimitWords  = errors.New("Wrong number of arguments in buffer limit configuration.")
	errLimitNumber = errors.New("Error in hard, soft or soft_seconds setting in buffer limit configuration.")
)

// ParseOutputLimits parses the value of client-output-buffer-limit: a list of classes, each followed by its limits. If a class appears more
// than once, its last limits apply.
func ParseOutputLimits(value string) (l OutputLimits, err error) {
	words := strings.Fields(value)
	if len(words)%4 != 0 {
		return l, errLimitWords
	}
	for ; len(words) > 0; words = words[4:] {
		class, ok := ParseClientClass(words[0])
		if !ok {
			return l, errLimitClass
		}
		hard, ok1 := parameter.ParseMemory(words[1])
		soft, ok2 := parameter.ParseMemory(words[2])
		seconds, err := strconv.ParseInt(words[3], 10, 32)
		if !ok1 || !ok2 || err != nil || seconds < 0 {
			return l, errLimitNumber
		}
		l[class] = OutputLimit{hard, soft, seconds}
	}
	return l, nil
}

func checkOutputLimits(value string) (string, error) {
	l, err := ParseOutputLimits(value)
	if err != nil {
		return "", err
	}
	return l.String(), nil
}

// String returns the limits as CONFIG GET shows them.
func (l OutputLimits) String() string {
	var words []string
	for class := range clientClasses {
		words = append(words, fmt.Sprintf("%s %d %d %d", class, l[class].Hard, l[class].Soft, l[class].Seconds))
	}
	return strings.Join(words, " ")
}
