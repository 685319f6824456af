package settings

import (
	"fmt"
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/env"
)

// checkStores opens each archive store as a broker does, and checks that a store's directory exists. It makes no
// network connection.
func checkStores(b *config.Broker, settings []config.Setting) (found []config.Finding) {
	e := env.NewReal()
	for _, name := range b.Archive.Stores() {
		store, _ := b.Archive.Store(name)
		f := config.Finding{Verdict: config.VerdictAccepted, Key: config.StoreURLKey(name), Value: store.URL}
		if _, err := archivestore.OpenStore(store, e); err != nil {
			f.Verdict, f.Text = config.VerdictRefused, fmt.Sprintf("the broker would start, but could not use this store: %v", err)
		} else if _, err := e.FS.Stat(store.Directory); err != nil &&
			store.Directory != "" { // A missing directory is only a warning, because the config file may be for another machine.
			f.Text = fmt.Sprintf("this machine cannot use the directory (%v); a broker needs it mounted, and never creates it", err)
		} else {
			continue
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
