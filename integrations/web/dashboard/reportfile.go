package dashboard

import (
	"encoding/base64"
	"errors"
	"html/template"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/watcher/backtest"
	"github.com/bakewatch/bakewatch/watcher/plot"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// WriteReportFile writes the report as one HTML file that loads nothing and doesn't link to the dashboard.
func WriteReportFile(w io.Writer, r report.Report) error {
	p := newReportPage(r, nil, len(r.Releases)+1)
	p.IsFile = true
	for i := range p.Rows {
		p.Rows[i].WatchSeq = 0
	}
	return writeFile(w, page{Title: r.Describe(), templateName: "report", content: p})
}

// WriteReleaseFile is WriteReportFile for one release.
func WriteReleaseFile(w io.Writer, r *report.Release, zone *time.Location) error {
	p := newReleasePage(*r, zone)
	p.IsFile = true
	return writeFile(w, page{Title: r.Headline(), templateName: "release", content: p})
}

// WriteReplayFile is WriteReportFile for a replay. The listed deployments are explained, with plots.
func WriteReplayFile(w io.Writer, r backtest.Report, listed []backtest.Result) error {
	type detail struct {
		backtest.Section
		Plots []plot.Plot
	}
	details := make([]detail, len(listed))
	for i, section := range backtest.DeploymentSections(listed) {
		if details[i].Section = section; listed[i].Watch != nil {
			plots := plot.OfWatch(*listed[i].Watch, listed[i].Watch.ClosedAt)
			details[i].Plots = slices.DeleteFunc(plots, func(p plot.Plot) bool { return !p.HasCurve() })
		}
	}
	return writeFile(w, page{Title: "Replay", templateName: "replay", content: struct {
		backtest.Report
		Details  []detail
		PlotSize plot.Size
	}{r, details, plot.Medium}})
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
