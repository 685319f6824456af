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
	listeners := append(slices.Clip(b.Listeners), config.Listener{Name: config.AdminListener, TLS: b.AdminTLS},
		config.Listener{Name: config.SchemasListener, TLS: b.Schemas.TLS})
	now := a.Streams.Clock.Now()
	for _, l := range listeners {
		if l.TLS == nil {
			continue
		}
		source, err := certs.Open(certs.Options{Name: l.Name, TLS: *l.TLS, FS: vfs.OS{}, Clock: a.Streams.Clock,
			Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			f := settingOf(settings, l.Name, namedIn(err))
			f.Verdict, f.Text = config.VerdictRefused, fmt.Sprintf("listener %s: %v", l.Name, err)
			found = append(found, f)
			continue
		}
		for _, e := range source.Expiries(now) {
			if now.Before(e.At) {
				break
			}
			text, _ := e.Describe(now)
			f := settingOf(settings, l.Name, storeOf(e))
			f.Verdict, f.Text = config.VerdictAccepted, fmt.Sprintf("listener %s: %s", l.Name, text)
			found = append(found, f)
		}
	}
	return found
}

// loader is config.Load or config.LoadFile.
type loader func(config.Sources) (*config.Broker, []config.Warning, error)

// namedIn is the setting that an error names first.
func namedIn(err error) string {
	name, _, _ := strings.Cut(err.Error(), ":")
	name, _, _ = strings.Cut(name, "=")
	return name
}

func storeOf(e certs.Expiry) string {
	if e.Role == certs.Own || e.Role == certs.Issuer {
		return "ssl.keystore.location"
	}
	return "ssl.truststore.location"
}

// settingOf is the setting of that name which is to blame: a listener may have its own.
func settingOf(settings []config.Setting, listener, name string) (f config.Finding) {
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
