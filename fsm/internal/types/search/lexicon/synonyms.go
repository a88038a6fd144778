package lexicon

// Synonyms are groups of words that mean the same. A word may be in several groups.
type Synonyms struct {
	groups Lists // the words of each group
	words  Lists // the groups of each word
}

// NewSynonyms returns the synonyms whose groups are the given lists.
func NewSynonyms(groups Lists) Synonyms {
	s := Synonyms{groups: groups, words: Lists{}.writable()}
	for group, words := range groups.All() {
		s.addGroupTo(group, words)
	}
	return s
}

// With returns s with words added to a group.
func (s Synonyms) With(group string, words ...string) Synonyms {
	s.groups = s.groups.With(group, words...)
	s.words = s.words.writable()
	s.addGroupTo(group, words)
	return s
}

func (s *Synonyms) addGroupTo(group string, words []string) {
	for _, word := range words {
		s.words.add(word, group)
	}
}

// Groups returns a list for each group, with its words.
func (s Synonyms) Groups() Lists { return s.groups }

// Words returns a list for each word, with its groups.
func (s Synonyms) Words() Lists { return s.words }

// Bytes estimates the memory of the synonyms. It is the same on all nodes.
func (s Synonyms) Bytes() int64 { return s.groups.Bytes() + s.words.Bytes() }
