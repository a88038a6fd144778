package overview

import (
	"fmt"
	"strings"
	"time"
)

const (
	// stuckAfter is the age from which a transaction across groups counts as stuck. The groups end a transaction whose coordinator has died
	// after two seconds, and an election takes less than that.
	stuckAfter = 5 * time.Second
	// brokenFor is how long broken transactions remain a problem. Nothing tells the cluster when the operator has checked the data.
	brokenFor = 24 * time.Hour
)

// checkTransactions sets the groups' figures about transactions across groups, and warns of those that are stuck or broken.
func checkTransactions(j *judgement) {
	for i := range j.Groups {
		g := &j.Groups[i]
		copies := j.copies.of(g.Number)
		newest := mostAdvanced(copies)
		g.PendingTransactions = newest.number("transactions_pending")
		g.OldestTransactionMillis = newest.number("transactions_oldest_age_ms")
		if g.Abandoned {
			continue
		}
		if age := time.Duration(g.OldestTransactionMillis) * time.Millisecond; age >= stuckAfter {
			j.warn("transaction-stuck", "", stuckText(g, age, strings.Fields(newest["transactions_awaited"])))
		}
		if broken := recentlyBroken(copies); broken > 0 {
			j.warn("transactions-broken", "", fmt.Sprintf("Group %d has dropped %s that may have been applied in part, because another group "+
				"has lost data. Check the keys that your applications change together; see docs/alerts.md. This warning ends a day after the "+
				"last such transaction.", g.Number, plural(int(broken), "transaction")))
		}
	}
}

// mostAdvanced returns the copy of a group that has applied the most entries, or nil.
func mostAdvanced(copies records) (newest record) {
	for _, c := range copies {
		if c.is("current") && (newest == nil || c.number("applied") > newest.number("applied")) {
			newest = c
		}
	}
	return newest
}

// stuckText describes the oldest transaction of a group. awaited has the numbers of the groups from which it needs a message.
func stuckText(g *Group, age time.Duration, awaited []string) string {
	cause, advice := "an earlier transaction", "Look for a group without a leader."
	switch {
	case len(awaited) == 1:
		cause = "group " + awaited[0]
		advice = "Check that " + cause + " has a leader, and that the two leaders reach each other."
	case len(awaited) > 1:
		cause = "groups " + strings.Join(awaited, ", ")
		advice = "Check that these groups have leaders, and that the leaders reach each other."
	}
	return fmt.Sprintf("Group %d has %s, and the oldest has waited %v for %s. Commands on their keys get TRYAGAIN. %s",
		g.Number, plural(int(g.PendingTransactions), "pending transaction"), age.Truncate(time.Second), cause, advice)
}

// recentlyBroken returns how many transactions of a group are broken, or 0 if no copy has seen one break within brokenFor.
func recentlyBroken(copies records) (broken int64) {
	for _, c := range copies {
		if c.number("transactions_broken_age_ms") < brokenFor.Milliseconds() {
			broken = max(broken, c.number("transactions_broken"))
		}
	}
	return broken
}
