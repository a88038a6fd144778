package observe

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// Nodes returns the members of the cluster.
func (s *Sample) Nodes() Table {
	t := Table{Title: "Nodes", Columns: []Column{{"Node", Word}, {"Role", Label}, {"Health", Label}, {"Lag", Figure}, {"Memory", Figure},
		{"Disk free", Figure}, {"Clients", Figure}, {"Clock", Figure}, {"Uptime", Figure}, {"Version", Word}, {"ID", Data}}}
	tones := map[overview.Role]Tone{overview.Leader: Accent, overview.Candidate: Warning, overview.Voter: Faint, overview.NonVoter: Faint,
		overview.Replica: Faint}
	const zoneColumn = 3
	hasZones := len(s.cluster.Zones) > 0
	if hasZones {
		t.Columns = slices.Insert(t.Columns, zoneColumn, Column{"Zone", Word})
	}
	for _, n := range s.cluster.Nodes {
		state := []Cell{plain(Printable(n.Name())), {string(n.Role), tones[n.Role]}, rated(n.Health, n.Severity), countCell(n.Lag)}
		if hasZones {
			state = slices.Insert(state, zoneColumn, plain(cmp.Or(Printable(n.Zone), unknown)))
		}
		t.Rows = append(t.Rows, Row{Cells: slices.Concat(state, details(n), []Cell{{Printable(n.ID), Faint}}), URL: n.ConsoleURL})
	}
	return t
}

// details returns the cells for the figures that a node has reported about itself.
func details(n overview.Node) []Cell {
	memory := formatBytes(float64(n.Memory))
	if n.MaxMemory > 0 {
		memory += " of " + formatBytes(float64(n.MaxMemory))
	}
	cells := []Cell{plain(memory), plain(formatBytes(float64(n.DiskFree))), countCell(n.Clients),
		plain(formatCount(n.ClockOffsetMillis) + " ms"), plain(formatSeconds(n.UptimeSeconds)), plain(Printable(n.Version))}
	if !n.Detailed {
		return slices.Repeat([]Cell{{unknown, Faint}}, len(cells))
	}
	return cells
}

// Zones returns the availability zones, and whether the cluster would survive the loss of each. The table has no rows if no node has a zone.
func (s *Sample) Zones() Table {
	t := Table{Title: "Zones", Columns: []Column{{"Zone", Word}, {"Nodes up", Figure}, {"Cluster survives its loss", Prose}}}
	for _, z := range s.cluster.Zones {
		severity := overview.Warning
		if z.Survivable {
			severity = overview.OK
		}
		t.add(plain(Printable(z.Name)), plain(fmt.Sprintf("%d of %d", z.NodesUp, z.Nodes)), rated(s.cluster.Outlook(z), severity))
	}
	return t
}

// Problems returns what needs attention, the most severe first. Usually it has no rows.
func (s *Sample) Problems() Table {
	t := Table{Title: "Needs attention", Columns: []Column{{"Severity", Label}, {"Problem", Prose}}}
	for _, p := range s.cluster.Problems {
		t.add(rated(string(p.Severity), p.Severity), plain(Printable(p.Text)))
	}
	return t
}

// Work returns the work in progress, such as a migration or a slot move. Usually the table has no rows.
func (s *Sample) Work() Table {
	t := Table{Title: "In progress", Columns: []Column{{"Kind", Label}, {"Work", Prose}, {"Progress", Figure}}}
	for _, w := range s.cluster.Work {
		text := plain(Printable(w.Text))
		if w.Waiting != "" {
			text = Cell{text.Text + " (waiting: " + Printable(w.Waiting) + ")", Warning}
		}
		row := Row{Cells: []Cell{{string(w.Kind), Accent}, text, plain(progress(w))}}
		if w.Total > 0 {
			row.Share = new(float64(w.Done) / float64(w.Total))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

func progress(w overview.Work) string {
	format, unit := formatRounded, " "+Printable(w.Unit)
	if w.Unit == "bytes" {
		format = formatBytes
		unit = ""
	}
	switch {
	case w.Total > 0:
		return fmt.Sprintf("%s of %s%s", format(float64(w.Done)), format(float64(w.Total)), unit)
	case w.Done > 0:
		return format(float64(w.Done)) + unit
	}
	return ""
}
