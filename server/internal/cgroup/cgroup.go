// Package cgroup reads the memory limit that Linux control groups set for this process. Container runtimes and systemd set such limits.
//
// It supports versions 1 and 2. The limits of all parents apply too. A container sees only part of the hierarchy: version 1 reports the
// limit of the hidden parents, and version 2 does not. A file that is missing or malformed means that there is no limit.
package cgroup

import (
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Memory is the state of a limit, in bytes. The zero value means that there is no limit.
type Memory struct {
	// Limit is the smallest limit of the process's cgroup and its parents.
	Limit int64
	// Used is Limit minus what can still be allocated before any of the limits is reached. The page cache does not count, because the kernel
	// frees it when it needs to. Files in a tmpfs count.
	Used int64
}

// unlimited is the smallest number that means no limit. Version 1 writes a multiple of the page size just below 2^63.
const unlimited = 1 << 62

// A version holds the names that differ between the cgroup versions.
type version struct {
	limitFiles []string
	usedFields []string // fields of memory.stat; they include the children
}

func version1() version {
	return version{[]string{"memory.limit_in_bytes"}, []string{"total_rss", "total_shmem"}}
}

// version2 counts memory.high as a limit. Above it the kernel slows a process down so much that a leader loses its followers.
func version2() version {
	return version{[]string{"memory.max", "memory.high"},
		[]string{"anon", "shmem", "sock", "kernel_stack", "pagetables", "slab_unreclaimable"}}
}

// A Group is the cgroup of this process. The zero Group has no limit.
type Group struct {
	version
	root fs.FS
	dirs []string // directories of the cgroup and its visible parents, the topmost last
}

// Find returns the cgroup of this process. root is the root of the file system.
func Find(root fs.FS) Group {
	name, isV1 := ownName(readFile(root, "proc/self/cgroup"))
	g := Group{version: version2(), root: root}
	if isV1 {
		g.version = version1()
	}
	for line := range strings.Lines(readFile(root, "proc/self/mountinfo")) {
		top, point, ok := parseMount(line, isV1)
		below, inside := strings.CutPrefix(name+"/", strings.TrimSuffix(top, "/")+"/")
		if !ok || !inside || name == "" || slices.Contains(strings.Split(below, "/"), "..") {
			continue
		}
		g.dirs = nil // a later mount may hide an earlier one
		for dir := path.Clean("/" + below); dir != "/"; dir = path.Dir(dir) {
			g.dirs = append(g.dirs, path.Join(".", point, dir))
		}
		g.dirs = append(g.dirs, path.Join(".", point))
	}
	return g
}

// ownName parses the content of /proc/self/cgroup. It returns the cgroup that controls this process's memory, or an empty string.
func ownName(content string) (name string, isV1 bool) {
	for line := range strings.Lines(content) {
		f := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3)
		switch {
		case len(f) < 3:
		case hasMemory(f[1]):
			return f[2], true
		case f[0] == "0":
			name = f[2]
		}
	}
	return name, false
}

func hasMemory(list string) bool { return slices.Contains(strings.Split(list, ","), "memory") }

// parseMount reads a line of /proc/self/mountinfo. If it is a mount of the memory hierarchy, it returns which cgroup is mounted, and where.
func parseMount(line string, isV1 bool) (top, point string, ok bool) {
	before, after, _ := strings.Cut(line, " - ")
	mount := strings.Fields(before)
	system := strings.Fields(after)
	if len(mount) < 5 || len(system) < 2 {
		return "", "", false
	}
	matches := system[0] == "cgroup2"
	if isV1 {
		matches = system[0] == "cgroup" && hasMemory(system[len(system)-1])
	}
	if !matches {
		return "", "", false
	}
	escapes := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	return escapes.Replace(mount[3]), escapes.Replace(mount[4]), true
}

// Read returns the current state. Limits may change while a process runs.
func (g Group) Read() Memory {
	smallest := int64(unlimited)
	free := int64(math.MaxInt64)
	for i, dir := range g.dirs {
		limit := int64(unlimited)
		for _, name := range g.limitFiles {
			limit = min(limit, parseLimit(readFile(g.root, path.Join(dir, name))))
		}
		if limit == unlimited && i > 0 { // reading the statistics of a large parent is slow
			continue
		}
		used, inherited := g.readStat(dir)
		limit = min(limit, inherited)
		smallest = min(smallest, limit)
		free = min(free, limit-used)
	}
	if smallest == unlimited {
		return Memory{}
	}
	return Memory{Limit: smallest, Used: smallest - free}
}

// readStat returns how much a cgroup uses and, in version 1, the smallest limit among that cgroup and all its parents.
func (g Group) readStat(dir string) (used, inherited int64) {
	inherited = unlimited
	for line := range strings.Lines(readFile(g.root, path.Join(dir, "memory.stat"))) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name == "hierarchical_memory_limit" {
			inherited = parseLimit(value)
		} else if n, err := strconv.ParseUint(value, 10, 56); err == nil && slices.Contains(g.usedFields, name) {
			used += int64(n)
		}
	}
	return used, inherited
}

func parseLimit(text string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || n <= 0 {
		return unlimited
	}
	return min(n, unlimited)
}

func readFile(root fs.FS, name string) string {
	b, err := fs.ReadFile(root, name)
	if err != nil {
		return ""
	}
	return string(b)
}
