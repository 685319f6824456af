package web

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"time"
)

//go:embed assets
var assets embed.FS

var (
	//go:embed assets/vendor/idiomorph-LICENSE.txt
	idiomorphLicence string
	//go:embed assets/vendor/uPlot-LICENSE.txt
	uPlotLicence string
)

// Licences returns the licence texts of the unmodified third-party scripts in assets/vendor, for the notices of a
// release.
func Licences() string {
	return "==== idiomorph 0.8.0\n\n" + idiomorphLicence + "\n==== uPlot 1.6.32\n\n" + uPlotLicence
}

var contentTypes = map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8",
	".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8"}

// Assets returns a handler that serves the embedded files as /assets/NAME. It appends `extraCSS` to the stylesheet
// console.css.
func Assets(extraCSS string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := path.Base(r.URL.Path)
		content, err := assets.ReadFile("assets/" + name)
		if err != nil {
			content, err = assets.ReadFile("assets/vendor/" + name)
		}
		if err != nil {
			http.NotFound(w, r)
			return
		}
		if name == "console.css" {
			content = append(content, extraCSS...)
		}
		// The browser must revalidate on every use, so that it gets the new files after an upgrade.
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("ETag", fmt.Sprintf(`"%.8x"`, sha256.Sum256(content)))
		w.Header().Set("Content-Type", contentTypes[path.Ext(name)])
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
	})
}
