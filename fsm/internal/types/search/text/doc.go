// Package text turns text into the terms that a search index stores, and compares terms with patterns.
//
// A [Tokenizer] splits a text into words. The term of a word is the word in lower case, without escapes. An index leaves out the
// [StopWords], and also stores each term under its stem ([Language.Stem]), so that a search for "runs" finds "running". A term can also
// be stored under its sound ([Phonetic]), so that "Jon" finds "John". A [Pattern] stands for many terms, such as all terms with a given
// prefix, or all that differ from a word by a typo.
//
// All nodes must get the same terms from a text, even when they rebuild an index. So any change to this package's results needs a
// feature level, and so does an update of the stemmers or of the Chinese dictionary.
package text
