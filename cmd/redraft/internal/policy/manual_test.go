package policy

import (
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// manualIndex is the page from which readers find all others.
const manualIndex = "docs/README.md"

// TestManualLinks: each relative link in a Markdown file must lead to a file, and its anchor to a heading.
func TestManualLinks(t *testing.T) {
	for _, link := range readManual(t, os.DirFS(repository)).brokenLinks() {
		t.Errorf("%s does not exist", link)
	}
}

// TestManualIndex: links must lead from the index to every page below docs.
func TestManualIndex(t *testing.T) {
	for _, name := range readManual(t, os.DirFS(repository)).unreachablePages() {
		t.Errorf("no links lead from %s to %s", manualIndex, name)
	}
}

// TestManualAddresses: an example that a reader copies must not reach a real host.
func TestManualAddresses(t *testing.T) {
	for _, address := range readManual(t, os.DirFS(repository)).realAddresses() {
		t.Errorf("%s may be a real host; use an address from 192.0.2.0/24", address)
	}
}

// TestManualChecks: the checks must find each mistake in a small manual, and nothing else.
func TestManualChecks(t *testing.T) {
	m := readManual(t, fstest.MapFS{
		manualIndex: {Data: []byte("# Index\n[two\nlines](a.md#redis---join) [again](a.md#redis---join-1) [web](https://example.com)\n" +
			"[file](gone.md) [comment](a.md#comment) `[code](x)` [here](#index) [conf](deploy/a.conf)\n\n[label]: lost.md\n")},
		"docs/a.md":          {Data: []byte("# Redis' `--join`\n```sh\n# comment\n[code](x)\n```\n## Redis' `--join`\n[up](../docs)\n")},
		"docs/alone.md":      {Data: []byte("[index](README.md) 127.0.0.2 0.0.0.0 192.0.2.1:6379 7.0.15\n")},
		"docs/deploy/a.conf": {Data: []byte("join 10.0.0.1:6379\n")},
	})
	got := slices.Concat(m.brokenLinks(), m.unreachablePages(), m.realAddresses())
	want := []string{"docs/README.md: gone.md", "docs/README.md: a.md#comment", "docs/README.md: lost.md", "docs/alone.md",
		"docs/deploy/a.conf: 10.0.0.1"}
	if !slices.Equal(got, want) {
		t.Errorf("the checks found %q, want %q", got, want)
	}
}

// A manual is the Markdown files of a repository, and the files in docs/deploy.
type manual struct {
	root  fs.FS
	names []string // the keys of files, in the order of the directories
	files map[string]manualFile
}

// A manualFile is a file of the manual. Only Markdown files have links and anchors.
type manualFile struct {
	text    string
	links   []string // the targets of relative links, as they are written
	anchors []string
}

func readManual(t *testing.T, root fs.FS) manual {
	t.Helper()
	m := manual{root: root, files: map[string]manualFile{}}
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		isPage := path.Ext(name) == ".md"
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "data", "dist"}, name): // make writes the last two
			return fs.SkipDir
		case d.IsDir() || !isPage && !strings.HasPrefix(name, "docs/deploy/"):
			return nil
		}
		text, err := fs.ReadFile(root, name)
		file := manualFile{text: string(text)}
		if isPage {
			prose := regexp.MustCompile("(?ms)^ *```.*?^ *```").ReplaceAllString(file.text, "")
			file.links, file.anchors = relativeLinks(prose), headingAnchors(prose)
		}
		m.names, m.files[name] = append(m.names, name), file
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// relativeLinks returns the targets of the links, images and link definitions that have no scheme.
func relativeLinks(prose string) (links []string) {
	prose = regexp.MustCompile("`[^`]*`").ReplaceAllString(prose, "code")
	for _, match := range regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]]+\]: +)([^\s)]+)`).FindAllStringSubmatch(prose, -1) {
		if !strings.Contains(match[1], ":") {
			links = append(links, match[1])
		}
	}
	return links
}

// headingAnchors returns the anchors that GitHub gives to the headings. A heading that is repeated gets a number.
func headingAnchors(prose string) (anchors []string) {
	punctuation := regexp.MustCompile(`[^\pL\pN _-]`)
	seen := map[string]int{}
	for _, match := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(prose, -1) {
		anchor := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-")
		if seen[anchor]++; seen[anchor] > 1 {
			anchor = fmt.Sprintf("%s-%d", anchor, seen[anchor]-1)
		}
		anchors = append(anchors, anchor)
	}
	return anchors
}

// resolveLink returns the file and the anchor to which a link on a page leads.
func resolveLink(page, link string) (file, anchor string) {
	file, anchor, _ = strings.Cut(link, "#")
	if file == "" {
		return page, anchor
	}
	return path.Join(path.Dir(page), file), anchor
}

// brokenLinks returns "page: link" for each link whose file or anchor is missing.
func (m manual) brokenLinks() (broken []string) {
	for _, name := range m.names {
		for _, link := range m.files[name].links {
			file, anchor := resolveLink(name, link)
			if _, err := fs.Stat(m.root, file); err != nil || anchor != "" && !slices.Contains(m.files[file].anchors, anchor) {
				broken = append(broken, name+": "+link)
			}
		}
	}
	return broken
}

// unreachablePages returns the pages below docs to which no chain of links leads from the index.
func (m manual) unreachablePages() []string {
	reached := map[string]bool{manualIndex: true}
	for queue := []string{manualIndex}; len(queue) > 0; queue = queue[1:] {
		for _, link := range m.files[queue[0]].links {
			if file, _ := resolveLink(queue[0], link); !reached[file] {
				reached[file], queue = true, append(queue, file)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(m.names), func(name string) bool {
		return reached[name] || !strings.HasPrefix(name, "docs/") || path.Ext(name) != ".md"
	})
}

// realAddresses returns "file: address" for each IPv4 address that is unfit for an example.
func (m manual) realAddresses() (found []string) {
	dotted := regexp.MustCompile(`\d+(\.\d+){3,}`)
	for _, name := range m.names {
		for _, text := range dotted.FindAllString(m.files[name].text, -1) {
			if addr, err := netip.ParseAddr(text); err == nil && !isExampleAddress(addr) {
				found = append(found, name+": "+text)
			}
		}
	}
	return found
}

// isExampleAddress reports whether addr is a loopback address, the wildcard, or reserved for documentation by RFC 5737.
func isExampleAddress(addr netip.Addr) bool {
	ranges := []string{"127.0.0.0/8", "0.0.0.0/32", "192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24"}
	return slices.ContainsFunc(ranges, func(r string) bool { return netip.MustParsePrefix(r).Contains(addr) })
}
