package workload

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

func TestPubSubCheck(t *testing.T) {
	published := map[string]publication{
		"a": {history.Acknowledged, 1, 2}, "b": {history.Acknowledged, 3, 4}, "c": {history.Acknowledged, 5, 6},
		"unknown": {history.Unknown, 1, 2}, "refused": {history.NotApplied, 1, 2},
	}
	for subscriptions, want := range map[string]string{
		"a b unknown c, b unknown, c": "<nil>",
		"a refused":                   "not published",
		"a other":                     "not published",
		"a a":                         "twice",
		"b a":                         "published later",
		"a c":                         "missed the message b",
		"a unknown b, a b":            "one subscriber got unknown and another b",
	} {
		p := &PubSub{published: published}
		for messages := range strings.SplitSeq(subscriptions, ",") {
			p.subscriptions = append(p.subscriptions, strings.Fields(messages))
		}
		if err := p.Check(nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", subscriptions, err, want)
		}
	}
}
