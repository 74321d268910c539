package report

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Markdown returns the report as GitHub Flavored Markdown.
func (r Report) Markdown() string {
	var m MarkdownWriter
	m.WriteLine("# %s\n\n%s.", r.Headline, r.Describe())
	m.writeFigures("The four DORA figures", r.DORA)
	m.writeFigures("Successful releases", r.Success)
	m.writeFigures("Response to incidents", r.Response)
	var releases []string
	for _, release := range r.ListTroubledReleases() {
		releases = append(releases, fmt.Sprintf("%s: %s (watch %d). %s %s", release.DeployedAt.In(r.To.Location()).Format("2 Jan"),
			release.Headline(), release.WatchSeq, release.DescribeProblem(), release.DescribeResponse()))
	}
	m.writeList("Releases with problems", releases)
	m.writeList("What is counted", r.Notes)
	return m.String()
}

// Markdown returns the release's report as GitHub Flavored Markdown.
func (r *Release) Markdown(zone *time.Location) string {
	var m MarkdownWriter
	m.WriteLine("# %s\n\nDeployed to %s on %s, owned by %s. %s", r.Headline(), r.Lane.Environment, r.DeployedAt.In(zone).Format("2 January 2006 at 15:04 MST"), r.Owner, r.DescribeProblem()+" "+r.withheld)
	if impact := r.computeImpact(); impact != nil {
		m.writeFigures("Impact", impact)
	}
	r.writePlot(&m, zone)
	m.writeSections(r.listIncidentSections(zone))
	var changes, decisions, measurements []string
	for _, f := range r.ListChangeFacts() {
		changes = append(changes, f.Name+": "+f.Text)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Change.Links)) {
		changes = append(changes, name+": "+r.Change.Links[name])
	}
	if r.Change.Notes != "" {
		changes = append(changes, "Notes: "+r.Change.Notes)
	}
	for _, d := range r.Decisions {
		decisions = append(decisions, d.At.In(zone).Format(stepTimeLayout)+": "+d.Text)
	}
	for _, measured := range r.Measurements {
		measurements = append(measurements, measured.RuleName+": "+measured.Text)
	}
	m.writeList("What changed", changes)
	m.writeList("Known issues", r.Change.KnownIssues)
	m.writeSections(r.listRecordOfChange(zone))
	m.writeList("Who decided what", decisions)
	m.writeFigures("What it cost", r.computeTimes())
	m.writeFigures("Delivery", r.ComputeDelivery())
	m.writeList("Adoption and feedback", measurements)
	return m.String()
}

// MarkdownWriter builds Markdown in which values stay plain text.
type MarkdownWriter struct{ strings.Builder }

// WriteLine escapes every value, so that none can be forgotten.
func (m *MarkdownWriter) WriteLine(layout string, values ...string) {
	escaped := make([]any, len(values))
	for i, v := range values {
		escaped[i] = escapeMarkdown(v)
	}
	m.WriteString(strings.TrimRight(fmt.Sprintf(layout, escaped...), " ") + "\n")
}

func (m *MarkdownWriter) writeFigures(title string, figures []Figure) {
	m.WriteLine("\n## %s\n", title)
	for _, f := range figures {
		m.WriteLine("- **%s: %s.** %s", f.Name, f.Text, f.Basis)
		if f.Definition != "" {
			m.WriteLine("  %s", f.Definition)
		}
	}
}

func (m *MarkdownWriter) writeSections(sections []Section) {
	for _, s := range sections {
		lines := make([]string, len(s.Items))
		for i, item := range s.Items {
			if lines[i] = item.Text + " " + item.Link; item.Name != "" {
				lines[i] = item.Name + ": " + lines[i]
			}
		}
		m.writeList(s.Title, lines)
	}
}

func (m *MarkdownWriter) writeList(title string, items []string) {
	if len(items) > 0 {
		m.WriteLine("\n## %s\n", title)
	}
	for _, item := range items {
		m.WriteLine("- %s", item)
	}
}

var (
	markdownSyntax = regexp.MustCompile("[\\\\`*_\\[\\]<>|~&#$]|^[-+=]+$")
	// Renderers make links and mentions of these even if they are escaped, but not in code.
	markdownAutolink   = regexp.MustCompile(`(?i)://|www\.|@`)
	markdownListNumber = regexp.MustCompile(`^(\d+)([.)]) `)
)

// escapeMarkdown returns the text as one line without markup, links or control characters.
func escapeMarkdown(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
	})
	for i, word := range words {
		switch {
		case markdownAutolink.MatchString(word):
			words[i] = "`" + strings.ReplaceAll(word, "`", "'") + "`"
		case word != "=":
			words[i] = markdownSyntax.ReplaceAllString(word, `\$0`)
		}
	}
	return markdownListNumber.ReplaceAllString(strings.Join(words, " "), `$1\$2 `)
}
