package settings

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorclient"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// checkLinks loads each mirror link's properties and the files that they name, as a broker does, and reports the
// errors. It opens no connection.
func checkLinks(b *config.Broker, settings []config.Setting) (found []config.Finding) {
	for _, name := range b.Links() {
		source, err := mirrorclient.Open(b.Link(name), env.Env{FS: vfs.OS{}})
		if err == nil {
			source.Close()
			continue
		}
		f := config.Finding{Verdict: config.VerdictRefused, Key: config.LinkPrefix + name + "." + config.LinkServers,
			Text: fmt.Sprintf("the broker would start, but could not use link %s: %v", name, err)}
		for _, p := range b.Link(name) { // Find the property at fault: if there is one, the error message begins with its name.
			if strings.HasPrefix(err.Error(), p.Origin+":") || strings.HasPrefix(err.Error(), p.Key+"=") {
				f.Key = p.Origin
			}
		}
		for _, s := range slices.Backward(settings) {
			if s.Key == f.Key {
				f.Origin = s.Origin
				break
			}
		}
		found = append(found, f)
	}
	return found
}
