package settings

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/certs"
)

// checkFiles opens what a broker opens at its start. Where the settings are refused as they are, there is nothing to open.
func (a *app) checkFiles(s config.Sources, load loader, settings []config.Setting) []config.Finding {
	b, _, err := load(s)
	if err != nil {
		return nil
	}
	return slices.Concat(a.checkCertificates(b, settings), checkLinks(b, settings), checkStores(b, settings))
}

// checkCertificates opens the files that the listeners encrypt with.
func (a *app) checkCertificates(b *config.Broker, settings []config.Setting) (found []config.Finding) {
	listeners := b.Listeners
	if b.AdminTLS != nil {
		listeners = append(listeners[:len(listeners):len(listeners)], config.Listener{Name: config.AdminListener, TLS: b.AdminTLS})
	}
	now := a.Streams.Clock.Now()
	for _, l := range listeners {
		if l.TLS == nil {
			continue
		}
		source, err := certs.Open(certs.Options{Name: l.Name, TLS: *l.TLS, FS: vfs.OS{}, Clock: a.Streams.Clock,
			Log: slog.New(slog.DiscardHandler)})
		f := settingOf(settings, l.Name, err)
		switch {
		case err != nil:
			f.Verdict, f.Text = config.VerdictRefused, fmt.Sprintf("listener %s: %v", l.Name, err)
		case !now.Before(source.Expires()):
			f.Verdict, f.Text = config.VerdictAccepted, fmt.Sprintf("listener %s: clients refuse its certificate, which expired on %s",
				l.Name, source.Expires().UTC().Format("2006-01-02"))
		default:
			continue
		}
		found = append(found, f)
	}
	return found
}

// loader is config.Load or config.LoadFile.
type loader func(config.Sources) (*config.Broker, []config.Warning, error)

// settingOf is the setting that is to blame: an error names it first, and a listener may have its
// own.
func settingOf(settings []config.Setting, listener string, err error) (f config.Finding) {
	name := "ssl.keystore.location"
	if err != nil {
		name, _, _ = strings.Cut(err.Error(), ":")
		name, _, _ = strings.Cut(name, "=")
	}
	f.Key = name
	for _, key := range []string{name, "listener.name." + strings.ToLower(listener) + "." + name} {
		for _, s := range settings {
			if s.Key == key {
				f.Key, f.Value, f.Origin = s.Key, s.Value, s.Origin
			}
		}
	}
	return f
}
