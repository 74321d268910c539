package dashboard

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// contentSecurityPolicy allows nothing inline and nothing from other servers.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self'; " +
	"connect-src 'self'; form-action 'self'; base-uri 'self'; frame-ancestors 'none'"

//go:embed templates
var templateFiles embed.FS

var templates = template.Must(template.New("").Funcs(template.FuncMap{
	"assetsVersion": func() string { return assetsVersion },
	"build":         version.Current,
	"count":         formatCount,
	"duration":      formatDuration,
	"precise":       report.FormatDuration,
	"join":          strings.Join,
	"lanePath":      lanePath,
	"version":       shortenVersion,
}).ParseFS(templateFiles, "templates/*.html"))

type page struct {
	Title         string
	Section       string // the entry of the navigation that it belongs to
	UpdatesItself bool
	templateName  string // defines <main id="main">
	content       any    // the template's data
	csv           []byte // is sent instead, if it is set
}

// pageFrame is the data of the templates "top" and "bottom".
type pageFrame struct {
	page
	Viewer   Viewer
	Now      time.Time
	RootPath string // from this page to the first one
	OwnPath  string // from there back
}

// ShowsBuild is false for a message, which people see without a login too.
func (f pageFrame) ShowsBuild() bool { return f.templateName != "message" }

func writePage(w http.ResponseWriter, r pageRequest, status int, p page) error {
	if p.csv != nil {
		writeCSV(w, p.csv)
		return nil
	}
	depth := strings.Count(strings.TrimPrefix(r.URL.EscapedPath(), "/"), "/")
	frame := pageFrame{p, r.viewer, r.now, "./" + strings.Repeat("../", depth), "." + r.URL.RequestURI()}
	var html bytes.Buffer
	if err := errors.Join(
		templates.ExecuteTemplate(&html, "top", frame),
		templates.ExecuteTemplate(&html, p.templateName, p.content),
		templates.ExecuteTemplate(&html, "bottom", frame),
	); err != nil {
		return fmt.Errorf("render the page %s: %w", p.templateName, err)
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("Referrer-Policy", "same-origin") // with no-referrer, browsers send "Origin: null" with the page's own form
	h.Set("X-Robots-Tag", "noindex")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, printable.Text(keepTeam(html.String(), r.URL.Query().Get("owner"))))
	return nil
}

func writeCSV(w http.ResponseWriter, table []byte) {
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="releases.csv"`)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_, _ = w.Write(table)
}

// Message is a page with a few sentences, such as an error.
type Message struct {
	Title           string
	Lines           []string
	HasLogoutButton bool
}

// WriteMessage responds with the message and this HTTP status.
func WriteMessage(w http.ResponseWriter, r *http.Request, status int, m Message) {
	if writePage(w, pageRequest{Request: r, now: time.Now()}, status, page{Title: m.Title, templateName: "message", content: m}) != nil {
		http.Error(w, m.Title, status)
	}
}
