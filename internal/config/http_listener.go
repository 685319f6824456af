package config

import (
	"strings"

	"holdfast/internal/protocol/kafka"
)

// HTTPListener holds the settings of an HTTP listener: the admin listener or the schema registry's listener.
type HTTPListener struct {
	Listen string // Listen is the HOST:PORT to bind. Empty disables the listener.
	TLS    *TLS   // TLS is nil if the listener is not encrypted.
	// AllowsCleartext is true if the listener accepts passwords from other machines without TLS.
	AllowsCleartext bool
}

// httpListeners lists the name of each HTTP listener and the setting that enables the listener.
var httpListeners = [...]struct{ name, key string }{{AdminListener, "admin.listen"}, {SchemasListener, SchemasListenKey}}

func isHTTPListener(name string) bool {
	return strings.EqualFold(name, AdminListener) || strings.EqualFold(name, SchemasListener)
}

func (l layers) httpListener(name, key, text string) (listener HTTPListener, refusal *ValueError) {
	address, encrypted := strings.CutPrefix(text, "https://")
	if address = strings.TrimPrefix(address, "http://"); address == "" {
		return listener, nil
	}
	at, err := ParseEndpoint(address)
	if err != nil {
		return listener, &ValueError{Key: key, Value: clip(text), Cause: err.Error()}
	}
	accepted, _ := l.valueFor(name, kafka.Plain, plainWithoutTLSKey) // A value that does not parse counts as false.
	listener = HTTPListener{Listen: address, AllowsCleartext: accepted.Bool}
	if encrypted {
		listener.TLS, refusal = l.tls(Listener{Name: name, Protocol: "SSL", Bind: at})
	}
	return listener, refusal
}
