package info

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/resp"
)

// InfoCommands declares INFO.
func (rep *Reporter) InfoCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "info", Usage: "[section [section ...]]", Summary: "Get information and statistics about the server", Since: "1.0.0",
			Group: "server", Complexity: "O(1)", Flags: command.Loading | command.Stale, Categories: command.CatDangerous,
			Tips:    []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			Handler: session.Handler(rep.infoCommand), InScript: fsm.InfoInScript, Hooks: session.Hooks{Observes: rep.observeKeys}},
	}
}

// field is a line of INFO: its name, and a function that returns its current value.
type field struct {
	name  string
	value func(v *view) string
}

// section is a section of INFO. It has fixed fields, or lines that depend on the current state, or both. The fields come first.
type section struct {
	title  string
	fields []field
	lines  func(v *view, line func(name, value string))
	extra  bool // shown by "all" and "everything" only
	costly bool // shown only if the client names it
	ofKeys bool // it describes the keys, so its place in a transaction matters
	// later, if not nil, adds the lines that Redis 7.0 lacks, if redis-version selects a version that has them.
	later func(v *view, line func(name, value string))
	// prepare, if not nil, collects the data that only this section needs. present, if not nil, reports whether to show the section.
	prepare func(caller session.Caller, v *view)
	present func(v *view) bool
}

// sections lists the sections in the order of the reply.
func (rep *Reporter) sections() []section {
	return []section{
		{title: "Server", fields: serverFields(), lines: zoneLines, later: listenerLines},
		{title: "Clients", fields: clientFields(), later: laterClientLines},
		{title: "Memory", fields: memoryFields(), later: laterMemoryLines},
		{title: "Persistence", fields: rep.persistenceFields(), lines: loadingLines, later: laterPersistenceLines},
		{title: "Stats", fields: statsFields(), lines: unshardableLines, later: laterStatsLines},
		{title: "Replication", lines: replicationLines},
		{title: "CPU", fields: cpuFields(), later: laterCPULines},
		{title: "Hotkeys", lines: hotkeysLines, present: hasHotkeys},
		{title: "Modules", lines: modulesLines},
		{title: "Search", fields: searchFields(), extra: true},
		{title: "Commandstats", lines: commandstatsLines, extra: true},
		{title: "Errorstats", lines: errorstatsLines},
		{title: "Latencystats", lines: latencystatsLines, extra: true},
		{title: "Cluster", fields: []field{{"cluster_enabled",
			func(v *view) string { return yesNo(v.caller.Client().Options.Clustered) }}}},
		{title: "Keyspace", lines: keyspaceLines, prepare: rep.countKeys, ofKeys: true},
		{title: "Keysizes", lines: keysizesLines, costly: true, ofKeys: true},
		{title: "History", lines: rep.History.lines, costly: true},
		{title: "Migration", lines: migrationLines},
		{title: "Raft", fields: raftFields(), lines: digestLines},
		{title: "Groups", lines: groupLines, present: func(v *view) bool { return v.spread != nil }},
		{title: "Overview", lines: overviewLines, costly: true},
		{title: "Undo", lines: undoLines, costly: true},
		{title: "Events", lines: eventLines, extra: true},
	}
}

// wantedSections returns the sections that the arguments of INFO select. No arguments means "default".
func (rep *Reporter) wantedSections(args [][]byte) []section {
	var names []string
	for _, a := range args[1:] {
		names = append(names, strings.ToLower(string(a)))
	}
	defaults := len(names) == 0 || slices.Contains(names, "default")
	all := slices.Contains(names, "all") || slices.Contains(names, "everything")
	return slices.DeleteFunc(rep.sections(), func(section section) bool {
		byDefault := defaults && !section.extra
		implied := !section.costly && (all || byDefault)
		return !implied && !slices.Contains(names, strings.ToLower(section.title))
	})
}

func (rep *Reporter) infoCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	rep.writeInfo(caller, args, nil, out)
}

// observeKeys is the session.Hooks.Observes of INFO.
func (rep *Reporter) observeKeys(caller session.Caller, args [][]byte) session.Handler {
	sections := slices.DeleteFunc(rep.wantedSections(args), func(section section) bool { return !section.ofKeys })
	if len(sections) == 0 {
		return nil
	}
	v := rep.currentView(caller)
	observed := map[string]string{}
	for _, section := range sections {
		observed[section.title] = section.text(v)
	}
	return func(caller session.Caller, args [][]byte, out reply.Sink) { rep.writeInfo(caller, args, observed, out) }
}

// currentView returns a view of a state that is as recent as the caller's reads require, if that is possible.
func (rep *Reporter) currentView(caller session.Caller) *view {
	isCurrent := caller.AwaitState()
	v := rep.viewFor(caller)
	v.incomplete = !isCurrent
	return v
}

// writeInfo writes the reply to INFO. observed has the texts of the sections that were made earlier, by title.
func (rep *Reporter) writeInfo(caller session.Caller, args [][]byte, observed map[string]string, out reply.Sink) {
	if len(args) == 1 {
		caller.NoteInfo()
	}
	v := &view{reporter: rep, caller: caller}
	onlyOverview := len(args) == 2 && command.IsWord(args[1], "OVERVIEW") // it must not wait for a leader or a machine
	if !onlyOverview {
		v = rep.currentView(caller)
	}
	var texts []string
	for _, section := range rep.wantedSections(args) {
		if text, isObserved := observed[section.title]; isObserved {
			texts = append(texts, text)
		} else if section.present == nil || section.present(v) {
			texts = append(texts, section.text(v))
		}
	}
	out.Verbatim("txt", strings.Join(texts, "\r\n"))
}

// text returns the title and the lines of a section.
func (section *section) text(v *view) string {
	if section.prepare != nil {
		section.prepare(v.caller, v)
	}
	var b strings.Builder
	section.write(&b, v)
	return b.String()
}

func (section *section) write(b *strings.Builder, v *view) {
	line := func(name, value string) { resp.WriteInfoField(b, name, value) }
	b.WriteString("# " + section.title + "\r\n")
	for _, f := range section.fields {
		line(f.name, resp.InfoScalar(f.value(v)))
	}
	if section.lines != nil {
		section.lines(v, line)
	}
	if section.later != nil && v.hasLater() {
		section.later(v, line)
	}
}
