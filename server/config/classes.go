package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// Class says what a node does with a line of its configuration file or with a flag. docs/internals/decisions/redis-conf.md has the reasons.
type Class int

// The classes. A node does not start with a directive that is Refused or Invalid.
const (
	InForce    Class = iota // the node does what the directive says
	Overridden              // a later line or a flag sets the same parameter
	NoEffect                // the node ignores the directive, and says so at startup
	Refused                 // ignoring the directive would lose data or lift a restriction
	Invalid                 // the name is unknown, or the value is wrong
)

// String returns the heading of the class in a Report.
func (c Class) String() string {
	return [...]string{"In force", "Overridden", "Accepted without effect", "Refused", "Invalid"}[c]
}

// commandLine is the Directive.Source of a flag.
const commandLine = "command line"

// Directive is a line of a file, or a flag.
type Directive struct {
	Source    string          // file:line, or "command line"
	Name      string          // as it was written; a flag's name includes its dashes
	Parameter *parameter.Spec // nil if the name is unknown
	Class     Class
	Note      string // the reason for the class, or what to write instead; may be empty for InForce

	written    string // the value as it was written, without quotes
	value      string // in canonical form
	overrides  bool   // whether earlier directives for the parameter no longer count
	isArgument bool   // the directive is an argument of loadmodule
	err        error  // why the directive is Invalid
}

// markInvalid puts the directive into the Invalid class, unless err is nil.
func (d *Directive) markInvalid(err error) {
	if err != nil {
		d.Class = Invalid
		d.Note = err.Error()
		d.err = err
	}
}

// MayHoldSecret reports whether the value of a parameter may be a password or another secret, which must not be shown.
func MayHoldSecret(p *parameter.Spec) bool {
	return (p.Is(parameter.Secret) && p.Name != includeDirective) || p.Is(parameter.Sensitive)
}

// String returns the name and the value. It leaves out values that may be passwords.
func (d *Directive) String() string {
	p := d.Parameter
	switch {
	case p == nil || (d.written == "" && d.Class == Invalid):
		return d.Name
	case MayHoldSecret(p):
		return d.Name + " …"
	case p.Is(parameter.Discreet) && d.Class == Invalid:
		return d.Name + " …"
	}
	return formatLine(d.Name, d.written)
}

// problem returns the error for a directive that is Refused or Invalid.
func (d *Directive) problem() error {
	err := d.err
	if err == nil {
		err = errors.New(d.Note)
	}
	return fmt.Errorf("%s: %s: %w", d.Source, d, err)
}

// Report lists the classified directives from a file and from flags, in the order in which they were read.
type Report []*Directive

// Classify returns the directives that r has read so far, each with its class. The class of a directive can depend on other parameters, so
// call Classify after all parameters are set.
func (r *Reader) Classify() Report {
	var report Report
	overriddenAt := map[*parameter.Spec]string{}
	for _, read := range slices.Backward(r.directives) {
		d := *read
		report = append(report, &d)
		source, overridden := overriddenAt[d.Parameter]
		switch {
		case d.Class == Invalid, d.Class == Overridden, d.Parameter == nil: // classified when it was read
		case overridden:
			d.Class, d.Note = Overridden, "by "+source
		default:
			r.classify(&d)
			if d.overrides {
				overriddenAt[d.Parameter] = d.Source
			}
		}
	}
	slices.Reverse(report)
	report.classifyEmptySave()
	return report
}

// classify classifies a valid directive that nothing overrides. If the directive sets a constant (see constants) to its actual value,
// classify stores that value, so that Config.Given reports the constant.
func (r *Reader) classify(d *Directive) {
	c, p := r.config, d.Parameter
	switch {
	case p.Accepted == nil && p.Reason != "":
		d.Class, d.Note = NoEffect, p.Reason
	case p.Is(parameter.Replicated):
		d.Note = "for a new cluster; later, the value of the cluster counts"
	case p.Accepted == nil: // an ordinary parameter, which takes effect
	case d.value == c.Get(p.Name) && !p.Is(parameter.Secret):
		c.store(p, d.value)
	case p.Refusal != nil && (p.Refusal.Applies == nil || p.Refusal.Applies(d.value, c)):
		d.Class, d.Note = Refused, p.Refusal.Advice
	default:
		d.Class, d.Note = NoEffect, p.Reason
	}
}

// classifyEmptySave classifies `save ""`. In Redis that line keeps all data off the disk unless `appendonly yes` is set. A node always
// writes to disk, so the class depends on appendonly.
func (r Report) classifyEmptySave() {
	save := r.last("save")
	appendonly := r.last("appendonly")
	switch {
	case save == nil || save.Class != InForce || save.value != "":
	case appendonly == nil:
		save.Class = NoEffect
		save.Note = "the node still writes its log and snapshots to dir; add `appendonly yes` to confirm that"
	case appendonly.Class == Refused:
		save.Class = Refused
		save.Note = "together with `appendonly no` (" + appendonly.Source + "); it can stay if that becomes `appendonly yes`"
	}
}

// last returns the last directive for a parameter, or nil.
func (r Report) last(name string) *Directive {
	for _, d := range slices.Backward(r) {
		if d.Parameter != nil && d.Parameter.Name == name {
			return d
		}
	}
	return nil
}

// Ignored returns the names of the NoEffect directives, without duplicates.
func (r Report) Ignored() []string {
	var names []string
	for _, d := range r {
		if d.Class == NoEffect && !slices.Contains(names, d.Name) {
			names = append(names, d.Name)
		}
	}
	return names
}

// Problems holds an error for each directive that prevents a node from starting. Each error starts with the source of the directive.
type Problems []error

// Error returns a line for each problem.
func (p Problems) Error() string { return errors.Join(p...).Error() }

// Unwrap returns the problems, for errors.Is.
func (p Problems) Unwrap() []error { return p }

// Err returns Problems if there are directives that are Refused or Invalid, and otherwise nil.
func (r Report) Err() error {
	var problems Problems
	for _, d := range r {
		if d.Class >= Refused {
			problems = append(problems, d.problem())
		}
	}
	if problems == nil {
		return nil
	}
	return problems
}

// String returns the directives class by class, each with its source and its note. It is the output of --check-config.
func (r Report) String() string {
	width := 0
	for _, d := range r {
		width = max(width, len(d.Source))
	}
	var b strings.Builder
	for class := InForce; class <= Invalid; class++ {
		directives := slices.DeleteFunc(slices.Clone(r), func(d *Directive) bool { return d.Class != class })
		if len(directives) == 0 {
			continue
		}
		fmt.Fprintf(&b, "%s (%d):\n", class, len(directives))
		for _, d := range directives {
			line := fmt.Sprintf("  %-*s  %-36s", width, d.Source, d)
			if d.Note != "" {
				line += "  # " + d.Note
			}
			b.WriteString(strings.TrimRight(line, " ") + "\n")
		}
		b.WriteString("\n")
	}
	return b.String()
}
