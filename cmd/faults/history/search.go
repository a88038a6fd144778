package history

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// This file checks documents, and the searches for them. All fields of a document are derived from its version, a unique number whose first
// digit is the document's class. So events record their commands in a short form:
//
//	HSET key version
//	JSON.SET key version
//	FT.SEARCH index field class
//
// A search asks the index of one field for the documents of a class. It is a read of every key that the index covers, whether or not the
// search finds that key. Each of these reads may take effect at its own instant, because the groups of a sharded cluster answer
// independently.

// The kinds of documents. Their keys begin with the kind and a colon, and the names of their indexes begin with the kind and a hyphen.
const (
	HashDocuments = "hdoc"
	JSONDocuments = "jdoc"
)

// AnyClass is the class in a search for all documents.
const AnyClass = "*"

// DocumentFields is the number of fields in a document.
const DocumentFields = 4

// Searched reports whether the event is a search that was answered.
func (e *Event) Searched() bool { return e.Verb() == "FT.SEARCH" && e.Outcome == Acknowledged }

// covers reports whether a key belongs to the index of a search.
func (e *Event) covers(key string) bool {
	kind, _, _ := strings.Cut(e.Words[1], "-")
	return strings.HasPrefix(key, kind+":")
}

// matches reports whether a search must find a document that has the given version.
func (e *Event) matches(version string) bool {
	return e.Words[3] == AnyClass || strings.HasPrefix(version, e.Words[3])
}

// searchText formats the reply to a search as "total key=version key=version". A result without a version is "key=?".
func searchText(reply []any) string {
	parts := []string{fmt.Sprint(reply[0])}
	for result := range slices.Chunk(reply[1:], 2) {
		var version any = "?"
		if fields, _ := result[len(result)-1].([]any); len(fields) == 2 {
			version = fields[1]
		}
		parts = append(parts, fmt.Sprintf("%v=%v", result[0], version))
	}
	return strings.Join(parts, " ")
}

// searches returns the searches that were answered.
func (h *History) searches() []*Event {
	return slices.DeleteFunc(slices.Clone(h.events), func(e *Event) bool { return !e.Searched() })
}

// readsOf converts each search that covers key into a read of that key. A read names the key instead of the index, and its answer is the
// version or "nil".
func readsOf(key string, searches []*Event) []*Event {
	var reads []*Event
	for _, e := range searches {
		if !e.covers(key) {
			continue
		}
		_, rest, _ := strings.Cut(e.Answer, " "+key+"=")
		version, _, _ := strings.Cut(rest, " ")
		read := *e
		read.Words = slices.Concat([]string{e.Verb(), key}, e.Words[2:])
		read.Answer = orNil(version)
		reads = append(reads, &read)
	}
	return reads
}

func isDocument(key string) bool {
	return strings.HasPrefix(key, HashDocuments+":") || strings.HasPrefix(key, JSONDocuments+":")
}

// applyDocument is the model of a document. The text of its state is the version.
func applyDocument(s keyState, e *Event) (string, keyState) {
	switch e.Verb() {
	case "FT.SEARCH":
		if !e.matches(s.text) {
			return "nil", s
		}
		return orNil(s.text), s
	case "HSET":
		added := 0
		if s.text == "" {
			added = DocumentFields
		}
		s.text = e.Words[2]
		return strconv.Itoa(added), s
	case "JSON.SET":
		s.text = e.Words[2]
		return "OK", s
	}
	panic("no model of " + e.Verb())
}

// checkSearches checks the guarantees that a search gives regardless of its consistency level, and returns the violations.
func (h *History) checkSearches() (violations []string) {
	written := map[string]bool{}
	for _, e := range h.events {
		writesDocument := isDocument(e.key()) && (e.Verb() == "HSET" || e.Verb() == "JSON.SET")
		if writesDocument && e.Outcome != NotApplied {
			written[e.key()+"="+e.Words[2]] = true
		}
	}
	for _, e := range h.searches() {
		if problem := checkResults(e, written); problem != "" {
			violations = append(violations, fmt.Sprintf("a search at %s, called at %v, %s: %v", e.Level, e.Called, problem, e))
		}
	}
	return violations
}

// checkResults returns what is wrong with the answer to a search, or an empty string. written contains each "key=version" that may have
// existed.
func checkResults(e *Event, written map[string]bool) string {
	total, rest, _ := strings.Cut(e.Answer, " ")
	results := strings.Fields(rest)
	if total != strconv.Itoa(len(results)) {
		return "got an error or a wrong total"
	}
	found := map[string]bool{}
	for _, result := range results {
		key, version, _ := strings.Cut(result, "=")
		switch {
		case found[key]:
			return "found " + key + " twice"
		case !written[result]:
			return "found " + result + ", which nobody wrote"
		case !e.covers(key) || !e.matches(version):
			return "found " + result + ", which does not match"
		}
		found[key] = true
	}
	return ""
}
