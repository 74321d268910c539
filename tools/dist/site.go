package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	siteFolder     = "site"
	siteGenerator  = "mdbook"
	siteSettings   = "tools/site"
	navigationPage = "docs/README.md"
)

// navigationLinePattern matches a heading of the navigation, or an item with its indentation, title and link.
var navigationLinePattern = regexp.MustCompile(`(?m)^(?:## (.*)|( *)- \[(.*)\]\((.*)\))$`)

func writeSite(manual tree) error {
	site, err := buildSite(manual)
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(siteFolder), site.write(siteFolder))
}

// addSite leaves the site out if the generator is missing, so that Go is enough to build a release.
func addSite(manual tree) error {
	if _, missing := exec.LookPath(siteGenerator); missing != nil {
		log.Print("SKIPPED: the manual's site, which needs " + siteGenerator)
		return nil
	}
	site, err := buildSite(manual)
	maps.Copy(manual, site.under(siteFolder))
	return err
}

// buildSite renders the manual as pages that work from a folder, without a server. Its error names every dead link.
func buildSite(manual tree) (tree, error) {
	book, err := readTree(siteSettings, "book.toml", "*.css")
	if err != nil {
		return nil, err
	}
	sources, unlisted, err := arrangeSite(manual)
	if err != nil {
		return nil, err
	}
	settings := book["book.toml"]
	for _, name := range unlisted {
		settings.data = fmt.Appendf(settings.data, "%q.enable = false\n", name)
	}
	book["book.toml"] = settings
	maps.Copy(book, sources.under("src"))
	folder, err := os.MkdirTemp("", "bakewatch-site")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)
	if err := book.write(folder); err != nil {
		return nil, err
	}
	if _, err := output([]string{"MDBOOK_LOG=warn"}, siteGenerator, "build", folder); err != nil {
		return nil, err
	}
	site, err := readFolder(filepath.Join(folder, "book"))
	if err != nil {
		return nil, err
	}
	return site, findDeadSiteLinks(site)
}

// arrangeSite returns the generator's sources, and those of their pages that aren't for users.
func arrangeSite(manual tree) (sources tree, unlisted []string, err error) {
	sources = tree{}
	for name, f := range manual {
		if path.Ext(name) == ".md" {
			f.data = []byte(relink(manual, name, sources))
		}
		sources[nameInSite(name)] = f
	}
	summary, listed := renderNavigation(manual[navigationPage])
	summary += "\n# More\n\n- [Other pages]()\n"
	for _, name := range sources.names() {
		if path.Ext(name) != ".md" || slices.Contains(listed, name) {
			continue
		}
		if _, isWritten := manual[strings.Replace(name, "index.md", "README.md", 1)]; isWritten && strings.HasPrefix(name, "docs/") {
			err = errors.Join(err, fmt.Errorf("%s is missing from the navigation: add it to %s", name, navigationPage))
		}
		summary += fmt.Sprintf("  - [%s](%s)\n", findTitle(name, sources[name]), name)
		unlisted = append(unlisted, name)
	}
	sources["SUMMARY.md"] = file{data: []byte(summary)}
	return sources, unlisted, err
}

// nameInSite makes a README the page of its folder. Go's tools must not take the site's files for packages.
func nameInSite(name string) string {
	switch {
	case path.Base(name) == "README.md":
		return strings.TrimSuffix(name, "README.md") + "index.md"
	case path.Ext(name) == ".go":
		return name + ".txt"
	}
	return name
}

func renderNavigation(page file) (summary string, listed []string) {
	listed = []string{"index.md", nameInSite(navigationPage)}
	summary = fmt.Sprintf("[Bakewatch](%s)\n[Contents](%s)\n", listed[0], listed[1])
	for _, line := range navigationLinePattern.FindAllStringSubmatch(string(page.data), -1) {
		heading, indent, title, link := line[1], line[2], line[3], line[4]
		if heading != "" {
			summary += "\n# " + heading + "\n\n"
			continue
		}
		name := nameInSite(path.Join(path.Dir(navigationPage), link))
		summary += fmt.Sprintf("%s- [%s](%s)\n", indent, title, name)
		listed = append(listed, name)
	}
	return summary, listed
}

func findTitle(name string, page file) string {
	if heading := headingPattern.FindStringSubmatch(prose(page)); heading != nil {
		return heading[1]
	}
	return path.Dir(name)
}

// relink returns a page whose links to READMEs and folders lead to pages of the site. It adds a page to sources for each
// folder that has no README.
func relink(manual tree, name string, sources tree) string {
	text := string(manual[name].data)
	for _, link := range findLinks(name, manual[name]) {
		relative, _, _ := strings.Cut(link, "#")
		target := path.Join(path.Dir(name), relative)
		moved := nameInSite(relative)
		if _, isFile := manual[target]; !isFile && relative != "" {
			moved = path.Join(relative, "index.md")
			addFolderPage(manual, target, sources)
		}
		text = strings.ReplaceAll(text, "]("+link+")", "]("+moved+link[len(relative):]+")")
	}
	return text
}

func addFolderPage(manual tree, folder string, sources tree) {
	if _, hasPage := manual[path.Join(folder, "README.md")]; hasPage {
		return
	}
	page := fmt.Appendf(nil, "# %s\n\n", folder)
	for _, name := range manual.namesAt(folder) {
		relative := strings.TrimPrefix(name, folder+"/")
		page = fmt.Appendf(page, "- [`%s`](%s)\n", relative, nameInSite(relative))
	}
	sources[path.Join(folder, "index.md")] = file{data: page}
}

func readFolder(folder string) (tree, error) {
	t, root := tree{}, os.DirFS(folder)
	return t, fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(root, name)
		t[name] = file{data: data}
		return err
	})
}
