package main

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"

	"golang.org/x/net/html"
)

// sitePage is what an HTML page refers to, and what others can refer to.
type sitePage struct {
	links     []string // that people follow
	resources []string // that the browser loads
	ids       []string
}

// findDeadSiteLinks checks the rendered pages, because the generator has its own rules for links and headings.
// It also refuses resources from other hosts, because the site must work offline.
func findDeadSiteLinks(site tree) error {
	pages := map[string]sitePage{}
	for name, f := range site {
		if path.Ext(name) == ".html" {
			pages[name] = parseSitePage(f.data)
		}
	}
	var dead []error
	for _, name := range site.names() {
		page := pages[name]
		for _, link := range slices.Concat(page.links, page.resources) {
			address, err := url.Parse(link)
			isExternal := err == nil && (address.Scheme != "" || address.Host != "")
			switch {
			case isExternal && slices.Contains(page.resources, link):
				dead = append(dead, fmt.Errorf("site: %s loads %s, which doesn't work offline", name, link))
			case isExternal:
			case err != nil || !isInSite(site, pages, name, address):
				dead = append(dead, fmt.Errorf("site: %s: the link to %s is dead", name, link))
			}
		}
	}
	return errors.Join(dead...)
}

func isInSite(site tree, pages map[string]sitePage, from string, address *url.URL) bool {
	target := from
	if address.Path != "" {
		target = path.Join(path.Dir(from), address.Path)
	}
	if _, exists := site[target]; !exists || path.IsAbs(address.Path) {
		return false
	}
	return address.Fragment == "" || slices.Contains(pages[target].ids, address.Fragment)
}

func parseSitePage(text []byte) (page sitePage) {
	tokens := html.NewTokenizer(bytes.NewReader(text))
	for tokens.Next() != html.ErrorToken {
		tag := tokens.Token()
		for _, attribute := range tag.Attr {
			switch {
			case attribute.Key == "id":
				page.ids = append(page.ids, attribute.Val)
			case attribute.Key == "href" && tag.Data == "a":
				page.links = append(page.links, attribute.Val)
			case slices.Contains([]string{"href", "src", "srcset"}, attribute.Key):
				page.resources = append(page.resources, attribute.Val)
			}
		}
	}
	return page
}
