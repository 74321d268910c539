package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// manualRoots are shipped whole, whether or not a page links to them.
var manualRoots = []string{"README.md", "CHANGELOG.md", "LICENSE", "docs"}

var exampleFolders = []string{"charts/", "configs/kubernetes/", "integrations/chat/recipes/"}

var (
	codeBlockPattern = regexp.MustCompile("(?ms)^[ \t]*```.*?^[ \t]*```")
	linkPattern      = regexp.MustCompile(`\]\(([^)\s]+)|<[^<>]*\b(?:src|srcset|href)="([^"]+)"`)
	schemePattern    = regexp.MustCompile(`^[a-z]+:`)
	headingPattern   = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	nonAnchorPattern = regexp.MustCompile(`[^\p{L}\p{N}\- _]`)
)

// readCheckout reads the files that Git tracks. Git also says which are executable, so the builder's umask doesn't count.
func readCheckout() (tree, error) {
	list, err := output(nil, "git", "ls-files", "--stage", "-z")
	if err != nil {
		return nil, err
	}
	modes := map[string]int64{"100644": 0o644, "100755": 0o755}
	checkout := tree{}
	for entry := range strings.SplitSeq(list, "\x00") {
		gitMode, _, _ := strings.Cut(entry, " ")
		_, name, _ := strings.Cut(entry, "\t")
		if modes[gitMode] == 0 {
			continue
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		checkout[name] = file{data: data, mode: modes[gitMode]}
	}
	return checkout, nil
}

// collectExamples returns the files that people copy from the archive, whether or not a page links to them.
func collectExamples(checkout tree) tree {
	examples := tree{}
	for name, f := range checkout {
		isInFolder := slices.ContainsFunc(exampleFolders, func(folder string) bool { return strings.HasPrefix(name, folder) })
		isExample := isInFolder || path.Base(name) == "example.toml"
		if isExample && !isSource(name) {
			examples[name] = f
		}
	}
	return examples
}

// collectManual returns manualRoots and all that their links lead to, unchanged and in the checkout's layout.
// Its error names every dead link.
func collectManual(checkout tree) (tree, error) {
	var queue []string
	for _, root := range manualRoots {
		queue = append(queue, checkout.namesAt(root)...)
	}
	manual := tree{}
	var dead []error
	for ; len(queue) > 0; queue = queue[1:] {
		name := queue[0]
		if _, done := manual[name]; done {
			continue
		}
		manual[name] = checkout[name]
		for _, link := range findLinks(name, checkout[name]) {
			names, err := followLink(checkout, name, link)
			if err != nil {
				dead = append(dead, fmt.Errorf("%s: the link to %s is dead: %w", name, link, err))
			}
			queue = append(queue, names...)
		}
	}
	return manual, errors.Join(dead...)
}

// followLink returns the files that must be shipped for a link to work.
func followLink(checkout tree, page, link string) ([]string, error) {
	relative, anchor, _ := strings.Cut(link, "#")
	target := page
	if relative != "" {
		target = path.Join(path.Dir(page), relative)
	}
	names := checkout.namesAt(target)
	if len(names) == 0 {
		return nil, errors.New("no such file is in Git")
	}
	if anchor != "" && path.Ext(target) == ".md" && !slices.Contains(findAnchors(checkout[target]), anchor) {
		return nil, errors.New("the page has no such heading")
	}
	readable := slices.DeleteFunc(slices.Clone(names), isSource)
	if len(readable) == 0 {
		return names, nil // the link is about the source itself
	}
	return readable, nil
}

// isSource says whether a file is left out of a folder that is shipped.
func isSource(name string) bool {
	return path.Ext(name) == ".go" || strings.Contains("/"+name, "/testdata/")
}

// findLinks returns the relative links and pictures of a page. Other files have none.
func findLinks(name string, page file) []string {
	if path.Ext(name) != ".md" {
		return nil
	}
	var links []string
	for _, found := range linkPattern.FindAllStringSubmatch(prose(page), -1) {
		link := found[1] + found[2]
		if !schemePattern.MatchString(link) {
			links = append(links, link)
		}
	}
	return links
}

func findAnchors(page file) []string {
	var anchors []string
	for _, found := range headingPattern.FindAllStringSubmatch(prose(page), -1) {
		anchors = append(anchors, strings.ReplaceAll(nonAnchorPattern.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-"))
	}
	return anchors
}

func prose(page file) string { return codeBlockPattern.ReplaceAllString(string(page.data), "") }
