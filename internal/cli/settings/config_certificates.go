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

// checkFiles checks the certificates, keytabs, mirror links and object stores that a broker opens at startup. It checks
// nothing if the settings themselves are invalid.
func (a *app) checkFiles(s config.Sources, load loader, settings []config.Setting, o checkOptions) []config.Finding {
	b, _, err := load(s)
	if err != nil {
		return nil
	}
	found := append(a.checkCertificates(b, settings), checkKeytabs(b, settings)...)
	if o.startup { // A broker starts even if it cannot use a link or a store.
		return found
	}
	return slices.Concat(found, checkLinks(b, settings), checkStores(b, settings))
}

// checkCertificates opens each TLS listener's keystore and truststore, and reports files that are unusable and
// certificates that have expired.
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

// loader builds a broker's configuration from its sources. It is config.Load or config.LoadFile.
type loader func(config.Sources) (*config.Broker, []config.Warning, error)

// namedIn returns the name of the setting with which an error message begins.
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

// settingOf returns a finding that points at the setting `name` as it applies to a listener. A listener.name.*
// override takes precedence over the general setting.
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
