package cli

import (
	"fmt"
	"strings"
	"unicode"
)

// ManPage builds a man page with the man(7) macros. The page has no date, so that the same source always gives the same page.
type ManPage struct{ b strings.Builder }

// NewManPage starts the program's man page. summary follows the program's name, and each element of usages is a line of the synopsis.
func NewManPage(version, summary string, usages ...string) *ManPage {
	m := new(ManPage)
	fmt.Fprintf(&m.b, ".TH %s 1 \"\" \"%s %s\" \"User Commands\"\n", strings.ToUpper(program), program, roff(version))
	m.b.WriteString(".nr HY 0\n.nh\n.ds AD l\n.ad l\n") // no hyphenation and no justification, which would distort flags
	m.Section(Section{Title: "Name", Text: program + " - " + summary})
	m.Section(Section{Title: "Synopsis"})
	for i, usage := range usages {
		if i > 0 {
			m.b.WriteString(".br\n")
		}
		m.synopsis(program, usage)
	}
	return m
}

// Section adds a section.
func (m *ManPage) Section(s Section) {
	m.b.WriteString(".SH " + roff(strings.ToUpper(s.Title)) + "\n")
	m.text(s.Text)
	m.items(s.Items)
}

// Subsection adds a subsection to the last section.
func (m *ManPage) Subsection(s Section) {
	m.b.WriteString(".SS " + roff(s.Title) + "\n")
	m.text(s.Text)
	m.items(s.Items)
}

// Commands adds a section with commands and all their subcommands, and a section for each set of flags that they share.
func (m *ManPage) Commands(commands []Command) {
	m.Section(Section{Title: "Subcommands"})
	for _, c := range All(commands) {
		own, shared := c.FlagSections()
		m.Subsection(Section{Title: c.Name})
		m.synopsis(program+" "+c.Name, c.Usage)
		m.b.WriteString(".PP\n")
		m.text(c.Description())
		if shared.Title != "" {
			m.text("It also accepts the " + strings.ToUpper(shared.Title) + ".")
		}
		m.items(own.Items)
	}
	for _, shared := range SharedFlags(commands) {
		m.Section(shared)
	}
}

// String returns the page.
func (m *ManPage) String() string { return m.b.String() }

func (m *ManPage) synopsis(name, usage string) {
	m.b.WriteString(".B " + roff(name) + "\n")
	m.text(usage)
}

func (m *ManPage) items(items []Item) {
	for _, item := range items {
		m.b.WriteString(".TP\n.B " + roff(item.Term) + "\n")
		m.text(item.Text)
	}
}

func (m *ManPage) text(text string) {
	for line := range strings.Lines(Wrap("", text)) {
		m.b.WriteString(roff(line))
	}
}

// roff escapes one line, so that it is printed as it is.
func roff(line string) string {
	var b strings.Builder
	if strings.HasPrefix(line, ".") {
		b.WriteString(`\&`)
	}
	for _, r := range strings.NewReplacer(`\`, `\e`, "-", `\-`, `"`, `\(dq`, "'", `\(aq`, "`", `\(ga`, "…", `\&...`).Replace(line) {
		if r > unicode.MaxASCII {
			fmt.Fprintf(&b, `\[u%04X]`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
