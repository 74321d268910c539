package dashboard

import (
	"net/url"
	"regexp"
	"strings"
)

// pageLinkPattern matches a link's path, query and fragment. Users' text can't match, because its quotes are escaped.
var pageLinkPattern = regexp.MustCompile(`(<a [^>]*href="(?:\.|\./|(?:\./)?(?:services|releases|plans|report|watches)[^"?#]*))(\?[^"#]*)?(["#])`)

// keepTeam adds the chosen team to the links of a page, so that it stays chosen. A link can say owner= to drop it.
func keepTeam(html, team string) string {
	if team == "" {
		return html
	}
	parameter := "owner=" + url.QueryEscape(team)
	return pageLinkPattern.ReplaceAllStringFunc(html, func(link string) string {
		parts := pageLinkPattern.FindStringSubmatch(link)
		start, query, end := parts[1], parts[2], parts[3]
		switch {
		case query == "":
			return start + "?" + parameter + end
		case strings.HasPrefix(query, "?owner="), strings.Contains(query, "&amp;owner="):
			return link
		}
		return start + query + "&amp;" + parameter + end
	})
}
