package dashboard

import (
	"encoding/base64"
	"errors"
	"html/template"
	"io"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// WriteReportFile writes the report as one HTML file that loads nothing and doesn't link to the dashboard.
func WriteReportFile(w io.Writer, r report.Report) error {
	p := newReportPage(r, nil, len(r.Releases)+1)
	p.IsFile = true
	for i := range p.Rows {
		p.Rows[i].WatchSeq = 0
	}
	for i := range p.Costliest {
		p.Costliest[i].WatchSeq = 0
	}
	return writeFile(w, page{Title: r.Headline + " · " + r.Describe(), templateName: "report", content: p})
}

// WriteReleaseFile is WriteReportFile for one release.
func WriteReleaseFile(w io.Writer, r *report.Release, zone *time.Location) error {
	p := newReleasePage(*r, zone)
	p.IsFile = true
	return writeFile(w, page{Title: r.Headline(), templateName: "release", content: p})
}

func writeFile(w io.Writer, p page) error {
	const font = "third-party/overpass.woff2"
	style := strings.Replace(string(stylesheet), font, "data:font/woff2;base64,"+base64.StdEncoding.EncodeToString(concatAssets("assets/"+font)), 1)
	w = printable.Writer{Raw: w}
	return errors.Join(
		templates.ExecuteTemplate(w, "file top", map[string]any{"Title": p.Title, "Style": template.CSS(style)}),
		templates.ExecuteTemplate(w, p.templateName, p.content),
		templates.ExecuteTemplate(w, "bottom", nil),
	)
}
