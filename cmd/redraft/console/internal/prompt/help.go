package prompt

import (
	"cmp"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// A Topic is the help for one command.
type Topic struct {
	Name, Syntax, Summary, Group string
	Changes                      bool
}

// Topics returns the help for the commands and subcommands that the prompt can run, ordered by name.
func Topics(specs []*command.Spec) (topics []Topic) {
	for _, s := range specs {
		if s.Container() {
			topics = append(topics, Topics(s.Sub)...)
		} else if effect := EffectOf(s); effect != NeedsConnection && !s.Is(command.Internal) {
			topics = append(topics, Topic{Name(s), s.Syntax(), s.Summary, s.Group, effect == Changes})
		}
	}
	slices.SortFunc(topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return topics
}

// Name returns the name of a command as users type it, such as "CONFIG GET".
func Name(s *command.Spec) string { return strings.ToUpper(strings.ReplaceAll(s.FullName(), "|", " ")) }

// Help returns the text for HELP with a subject: a command, a container command such as CONFIG, or a group such as "@hash".
func Help(topics []Topic, subject string) string {
	var found, groups []string
	for _, t := range topics {
		groups = append(groups, "@"+t.Group)
		if strings.HasPrefix(t.Name+" ", strings.ToUpper(subject)+" ") || strings.EqualFold(subject, "@"+t.Group) {
			found = append(found, strings.TrimSpace(t.Name+" "+t.Syntax)+"\n    "+t.Summary)
		}
	}
	if len(found) == 0 {
		slices.Sort(groups)
		return "Type HELP followed by a command, or by one of these groups: " + strings.Join(slices.Compact(groups), " ")
	}
	return strings.Join(found, "\n")
}
