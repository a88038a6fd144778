package history

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// porcupineTimeout is Porcupine's time limit for one key.
const porcupineTimeout = 2 * time.Minute

// Check returns the violations that the clients observed, one per line. finals holds the final value of each key that only grows ("log:",
// "list:", "count:" and "hcount:"). clocksSet means that the wall clocks of nodes were set, so that keys may have expired at any time.
func (h *History) Check(finals map[string]string, clocksSet bool) []string {
	var violations []string
	var values []*monotonicValue
	for _, prefix := range []string{"log:", "list:", "count:", "hcount:"} {
		events := h.byKey(prefix)
		for _, key := range h.Keys(prefix) {
			g := &monotonicValue{key: key, events: events[key], final: finals[key]}
			violations = append(violations, g.check()...)
			values = append(values, g)
		}
	}
	if len(violations) == 0 { // otherwise checkAcrossKeys would report the same violation again
		violations = checkAcrossKeys(values)
	}
	violations = append(violations, h.checkSearches()...)
	h.checkModels(clocksSet, func(key string, ops []porcupine.Operation, result porcupine.CheckResult, _ porcupine.LinearizationInfo) {
		violations = append(violations, fmt.Sprintf("%s: the history of %d events is not linearizable (Porcupine: %s)", key, len(ops), result))
	})
	return violations
}

// Draw writes an HTML visualization of each key whose history is not linearizable.
func (h *History) Draw(dir string, clocksSet bool) error {
	var failed error
	h.checkModels(clocksSet, func(key string, _ []porcupine.Operation, result porcupine.CheckResult, info porcupine.LinearizationInfo) {
		if result == porcupine.Illegal && failed == nil {
			failed = porcupine.VisualizePath(modelFor(clocksSet), info, filepath.Join(dir, strings.ReplaceAll(key, ":", "-")+".html"))
		}
	})
	return failed
}

// checkModels uses Porcupine to check the keys that have a model, and reports those that fail.
func (h *History) checkModels(clocksSet bool, report func(string, []porcupine.Operation, porcupine.CheckResult, porcupine.LinearizationInfo)) {
	searches := h.searches()
	for _, prefix := range []string{"text:", "hash:", HashDocuments + ":", JSONDocuments + ":"} {
		events := h.byKey(prefix)
		for _, key := range h.Keys(prefix) {
			ops := operations(append(events[key], readsOf(key, searches)...))
			if result, info := porcupine.CheckOperationsVerbose(modelFor(clocksSet), ops, porcupineTimeout); result != porcupine.Ok {
				report(key, ops, result, info)
			}
		}
	}
}

func modelFor(clocksSet bool) porcupine.Model {
	if clocksSet {
		return keyModel{changedClocks}.model()
	}
	return keyModel{normalClocks}.model()
}
