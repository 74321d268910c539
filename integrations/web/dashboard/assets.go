package dashboard

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"time"
)

// AssetsPattern is where ServeAsset belongs in an http.ServeMux. Assets hold no data, so they need no login.
const AssetsPattern = "GET /assets/"

//go:embed assets
var assetFiles embed.FS

var (
	stylesheet = concatAssets("assets/*.css") // in the order of their names, base.css first
	// assetsVersion is in the addresses of our own assets, so that browsers fetch them again after an upgrade.
	assetsVersion = fmt.Sprintf("%.6x", sha256.Sum256(concatAssets("assets/*.*")))
)

// ServeAsset serves styles, scripts and the font.
func ServeAsset(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "max-age=86400")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if r.URL.Path == "/assets/all.css" {
		http.ServeContent(w, r, "all.css", time.Time{}, bytes.NewReader(stylesheet))
		return
	}
	http.FileServerFS(assetFiles).ServeHTTP(w, r)
}

func concatAssets(pattern string) (all []byte) {
	names, _ := fs.Glob(assetFiles, pattern) // embedded files can't fail to be read
	for _, name := range names {
		content, _ := assetFiles.ReadFile(name)
		all = append(all, content...)
	}
	return all
}
