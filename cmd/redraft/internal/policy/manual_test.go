package policy

import (
	"io/fs"
	"net/netip"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
)

// manualIndex is the page from which readers find all others.
const manualIndex = "docs/README.md"

// TestManualLinks: each relative link in a Markdown file must lead to a file, and its anchor to a heading.
func TestManualLinks(t *testing.T) {
	for _, link := range repositoryManual(t).brokenLinks() {
		t.Errorf("%s does not exist", link)
	}
}

// TestManualIndex: links must lead from the index to every page below docs.
func TestManualIndex(t *testing.T) {
	for _, name := range repositoryManual(t).unreachablePages() {
		t.Errorf("no links lead from %s to %s", manualIndex, name)
	}
}

// TestManualAddresses: an example that a reader copies must not reach a real host.
func TestManualAddresses(t *testing.T) {
	for _, address := range repositoryManual(t).realAddresses() {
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

// repositoryManual returns the manual of this repository. All tests share the result, and must not change it.
func repositoryManual(t *testing.T) manual {
	t.Helper()
	m, err := loadManualOnce()
	if err != nil {
		t.Fatal(err)
	}
	return m
}

var loadManualOnce = sync.OnceValues(func() (manual, error) { return loadManual(os.DirFS(repository)) })

func readManual(t *testing.T, root fs.FS) manual {
	t.Helper()
	m, err := loadManual(root)
	if err != nil {
		t.Fatal(err)
	}
	return m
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
