package workload

import (
	"errors"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// complete stores the result of a command in its event.
func complete(e *history.Event, answer any, err error, returned time.Duration) {
	e.Outcome = outcome(err)
	if e.Outcome != history.Unknown {
		e.Returned = returned
	}
	e.Answer = history.AnswerText(e.Verb(), answer, err)
	if lacksIndex(e) {
		e.Outcome = history.NotApplied
	}
}

// outcome returns whether a command was applied, as far as its error shows. An error reply that is not about the cluster's state counts as
// acknowledged, like any other answer: the history check decides whether that error was correct.
func outcome(err error) history.Outcome {
	var refusal node.ErrorReply
	if err != nil && !errors.As(err, &refusal) {
		return history.Unknown
	}
	for _, limit := range []string{"ERR the command needs more work", "ERR Script stopped", "ERR value is out of range: "} {
		if strings.HasPrefix(string(refusal), limit) {
			return history.NotApplied
		}
	}
	code, _, _ := strings.Cut(string(refusal), " ")
	switch code {
	case "CLUSTERDOWN", "TRYAGAIN", "LOADING", "MISCONF", "MOVED", "CROSSSLOT", "EXECABORT", "NOTAPPLIED":
		return history.NotApplied
	case "UNCERTAIN":
		return history.Unknown
	}
	return history.Acknowledged
}

// transient reports whether a fault or a redirection could have caused an error.
func transient(err error) bool { return outcome(err) != history.Acknowledged }

// errNotSent stands for the reply to a command that has reached no node.
const errNotSent = node.ErrorReply("NOTAPPLIED the command was not sent")

// connBroken reports whether a connection is unusable after an error.
func connBroken(err error) bool {
	var refusal node.ErrorReply
	return err != nil && !errors.As(err, &refusal)
}
