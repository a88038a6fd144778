package migrator

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Formats are the values of rdb-version and repl-redis-version with which a Redis replica gets everything that it can store.
type Formats struct {
	RDBVersion, ReplRedisVersion string
}

// FormatsOf returns the formats for a server. product is "redis" or "valkey", and version has the form "8.6.3".
func FormatsOf(product, version string) Formats {
	parts := make([]int, 3)
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &parts[0], &parts[1], &parts[2]) // a missing part is 0
	atLeast := func(wanted ...int) bool { return slices.Compare(parts, wanted) >= 0 }
	switch {
	case product == "valkey" && atLeast(9):
		return Formats{"80", "7.4"}
	case product == "valkey":
		return Formats{"11", "7.0"}
	case atLeast(8, 6, 2):
		return Formats{"13", "8.6"}
	case atLeast(8, 6):
		return Formats{"13", "7.4"}
	case atLeast(7, 4):
		return Formats{"12", "7.4"}
	case atLeast(7, 2):
		return Formats{"11", "7.0"}
	case atLeast(7):
		return Formats{"10", "7.0"}
	}
	return Formats{"9", "6.2"}
}

// AskFormats returns the formats for the server at host:port. It uses HELLO, which no ACL rule can forbid.
func AskFormats(ctx context.Context, addr string, s Settings) (Formats, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l, err := openLink(ctx, addr, s)
	if err != nil {
		return Formats{}, err
	}
	if _, err := l.logIn(s); err != nil {
		return Formats{}, err
	}
	words, err := l.askWords("HELLO", "2")
	if err != nil {
		return Formats{}, err
	}
	if len(words) < 4 || words[0] != "$server" || words[2] != "$version" {
		return Formats{}, fmt.Errorf("the answer to HELLO has no version: %.100q", strings.Join(words, " "))
	}
	return FormatsOf(words[1][1:], words[3][1:]), nil
}
