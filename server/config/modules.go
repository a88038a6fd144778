package config

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// This file reads loadmodule. No module is ever loaded: the directive is accepted if the module is built in, and the module's arguments
// set the parameters that have replaced them in Redis 8.

const loadModuleDirective = "loadmodule"

func loadModule() *parameter.Spec {
	return &parameter.Spec{Name: loadModuleDirective, Flags: parameter.Secret | parameter.Immutable, Usage: "path [argument…]",
		Line: func(words []string) string { return strings.Join(words, " ") },
		Help: "names a module that is built in, so the file is not read; the arguments set the search-*, bf-*, cf-* and ts-* parameters",
		Refusal: &parameter.Refusal{When: "a module that is not built in",
			Advice: "search, JSON, the probabilistic types, time series and vector sets are built in, and no other module can be loaded. " +
				"Remove the line if nothing needs the module; --restore-skip-unsupported leaves its keys out of an old file"}}
}

// A builtInModule describes the arguments of a module. An argument is a name and a value. The name is that of a parameter, with or without
// prefix, and ignoring case, hyphens and underscores: MAXSEARCHRESULTS stands for search-max-search-results.
type builtInModule struct {
	files    []string          // the names of its library, without "lib" and extensions
	prefix   string            // of its parameters
	renamed  map[string]string // the parameters of the arguments that do not follow the rule
	switches []string          // the arguments without a value
	capped   []string          // the arguments for which any number out of range means the maximum
	obsolete []string          // the arguments without a parameter
	lenient  bool              // the module ignores unknown arguments
}

func builtInModules() []builtInModule {
	return []builtInModule{
		{files: []string{"redisearch", "redisearch-oss", "module-oss"}, prefix: "search-",
			renamed: map[string]string{"MAXEXPANSIONS": "search-max-prefix-expansions",
				"PRIVILEGED_THREADS_NUM": "search-workers-priority-bias-threshold"},
			switches: []string{"NOGC", "NO_MEM_POOLS", "FORK_GC_CLEAN_NUMERIC_EMPTY_NODES"},
			capped:   []string{"MAXSEARCHRESULTS", "MAXAGGREGATERESULTS"},
			obsolete: []string{"GC_POLICY", "MT_MODE", "WORKER_THREADS", "OSS_GLOBAL_PASSWORD", "PARTITIONS",
				"FORK_GC_CLEAN_NUMERIC_EMPTY_NODES", "_FORK_GC_CLEAN_NUMERIC_EMPTY_NODES"}},
		{files: []string{"redisbloom", "rebloom"}, prefix: "bf-", renamed: map[string]string{"CF_MAX_EXPANSIONS": "cf-max-expansions"}},
		{files: []string{"redistimeseries"}, prefix: "ts-", renamed: map[string]string{"CHUNK_TYPE": "ts-encoding"}, lenient: true},
		{files: []string{"rejson", "redisjson"}, prefix: "json-", lenient: true},
		{files: []string{"vset", "vectorset", "vector-sets"}, prefix: "vset-", lenient: true},
	}
}

// findModule returns the module whose library is at a path, such as /opt/redis-stack/lib/rejson.so.
func findModule(library string) (builtInModule, bool) {
	name, _, _ := strings.Cut(strings.ToLower(path.Base(library)), ".")
	name = strings.TrimPrefix(name, "lib")
	for _, m := range builtInModules() {
		if slices.Contains(m.files, name) {
			return m, true
		}
	}
	return builtInModule{}, false
}

// parameter returns the parameter that an argument sets, or nil. The argument's name is in upper case.
func (m builtInModule) parameter(c *Config, argument string) *parameter.Spec {
	if name, ok := m.renamed[argument]; ok {
		return c.byName[name]
	}
	letters := strings.NewReplacer("-", "", "_", "").Replace
	wanted := letters(argument)
	for _, p := range c.table {
		rest, inModule := strings.CutPrefix(p.Name, m.prefix)
		if inModule && (strings.EqualFold(letters(rest), wanted) || strings.EqualFold(letters(p.Name), wanted)) {
			return p
		}
	}
	return nil
}

// value translates the value of an argument into a value of its parameter.
func (m builtInModule) value(argument string, p *parameter.Spec, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	isNumber := err == nil
	switch {
	case p.Kind == parameter.Bool && (strings.EqualFold(value, "true") || (isNumber && n > 0)):
		return "yes"
	case p.Kind == parameter.Bool && (strings.EqualFold(value, "false") || (isNumber && n == 0)):
		return "no"
	case slices.Contains(m.capped, argument) && isNumber && (n < p.Min || n > p.Max):
		return strconv.FormatInt(p.Max, 10)
	}
	return value
}

// loadModule reads the words of a loadmodule directive. Each argument of the module becomes a directive of its own.
func (r *Reader) loadModule(d *Directive, words []string) {
	var library string
	if len(words) > 0 {
		library, words = words[0], words[1:]
	}
	m, builtIn := findModule(library)
	if !builtIn {
		d.Class, d.Note = Refused, d.Parameter.Refusal.Advice
		return
	}
	d.Note = path.Base(library) + " is built in"
	for len(words) > 0 && words[0] != "" {
		name := strings.ToUpper(words[0])
		argument := &Directive{Source: d.Source, Name: d.Name + " " + path.Base(library) + " " + words[0], isArgument: true}
		r.directives = append(r.directives, argument)
		switch {
		case slices.Contains(m.switches, name):
			r.setArgument(argument, m, name, "yes")
			words = words[1:]
		case len(words) == 1:
			argument.markInvalid(fmt.Errorf("%w; it needs a value", ErrUnknownParameter))
			return
		default:
			r.setArgument(argument, m, name, words[1])
			words = words[2:]
		}
	}
}

// setArgument sets the parameter of a module's argument. As in Redis, a line or a flag for the parameter itself wins, wherever it is.
func (r *Reader) setArgument(d *Directive, m builtInModule, name, value string) {
	d.Parameter = m.parameter(r.config, name)
	switch {
	case d.Parameter == nil && (m.lenient || slices.Contains(m.obsolete, name)):
		d.Class, d.Note = NoEffect, "no parameter corresponds to this argument"
		return
	case d.Parameter == nil:
		d.markInvalid(fmt.Errorf("%w; the module has no such argument", ErrUnknownParameter))
		return
	}
	for _, earlier := range slices.Backward(r.directives) {
		if earlier.Parameter == d.Parameter && !earlier.isArgument {
			d.written = value
			d.Class, d.Note = Overridden, "by "+earlier.Source
			return
		}
	}
	r.set(d, []string{m.value(name, d.Parameter, value)})
}
