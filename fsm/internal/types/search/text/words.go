package text

import "iter"

// Words returns the words of an English text, by the rules of RedisTokenizer.
func Words(s string) iter.Seq[Word] { return RedisTokenizer.Words(s, English) }
