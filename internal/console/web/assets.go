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

// Licences are those of the scripts in assets/vendor, for the notices of a release. Those scripts are other people's, unchanged.
func Licences() string {
	return "==== idiomorph 0.8.0\n\n" + idiomorphLicence + "\n==== uPlot 1.6.32\n\n" + uPlotLicence
}

var contentTypes = map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8",
	".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8"}

// Assets serves /assets/NAME. The stylesheet console.css ends with extraCSS.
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
		// The browser asks every time, so that it has the new files after an upgrade.
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("ETag", fmt.Sprintf(`"%.8x"`, sha256.Sum256(content)))
		w.Header().Set("Content-Type", contentTypes[path.Ext(name)])
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
	})
}
