package policy

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// BrokenLinks checks the relative links and images in the Markdown files of root. It returns "page: link" for each link to a file or an
// anchor that does not exist.
func BrokenLinks(root fs.FS) ([]string, error) {
	m, err := loadManual(root)
	return m.brokenLinks(), err
}

// A manual holds a repository's Markdown pages, and the deployment files in docs/deploy.
type manual struct {
	root  fs.FS
	names []string // the keys of files, in the order in which fs.WalkDir visits them
	files map[string]manualFile
}

// A manualFile is a file of the manual. Only Markdown files have links and anchors.
type manualFile struct {
	text    string
	links   []string // the targets of relative links, as they are written
	anchors []string
}

func loadManual(root fs.FS) (manual, error) {
	m := manual{root: root, files: map[string]manualFile{}}
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		isPage := path.Ext(name) == ".md"
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", ".cache", "data", "dist"}, name): // the last three are output of make
			return fs.SkipDir
		case d.IsDir() || (!isPage && !strings.HasPrefix(name, "docs/deploy/")):
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file := manualFile{text: string(text)}
		if isPage {
			fencedCode := regexp.MustCompile("(?ms)^ *```.*?^ *```")
			prose := fencedCode.ReplaceAllString(file.text, "")
			file.links, file.anchors = relativeLinks(prose), headingAnchors(prose)
		}
		m.names = append(m.names, name)
		m.files[name] = file
		return nil
	})
	return m, err
}

// relativeLinks returns the targets of the links, images and link definitions that have no scheme.
func relativeLinks(prose string) (links []string) {
	inlineCode := regexp.MustCompile("`[^`]*`")
	linkTarget := regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]]+\]: +)([^\s)]+)`)
	prose = inlineCode.ReplaceAllString(prose, "code")
	for _, match := range linkTarget.FindAllStringSubmatch(prose, -1) {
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
		seen[anchor]++
		if seen[anchor] > 1 {
			anchor = fmt.Sprintf("%s-%d", anchor, seen[anchor]-1)
		}
		anchors = append(anchors, anchor)
	}
	return anchors
}

// resolveLink returns the file and the anchor that a link on page points to.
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
			if _, err := fs.Stat(m.root, file); err != nil || (anchor != "" && !slices.Contains(m.files[file].anchors, anchor)) {
				broken = append(broken, name+": "+link)
			}
		}
	}
	return broken
}
