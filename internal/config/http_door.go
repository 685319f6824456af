package config

import (
	"strings"

	"holdfast/internal/protocol/kafka"
)

// HTTPDoor is a listener that speaks HTTP.
type HTTPDoor struct {
	Listen string // HOST:PORT; empty: there is none
	TLS    *TLS   // nil: it does not encrypt
	// TakesPlain: it takes passwords from other machines without TLS.
	TakesPlain bool
}

// httpDoors are their names, and the settings that open them.
var httpDoors = [...]struct{ name, key string }{{AdminListener, "admin.listen"}, {SchemasListener, SchemasListenKey}}

func isHTTPDoor(name string) bool {
	return strings.EqualFold(name, AdminListener) || strings.EqualFold(name, SchemasListener)
}

func (l layers) httpDoor(name, key, text string) (door HTTPDoor, refusal *ValueError) {
	address, encrypted := strings.CutPrefix(text, "https://")
	if address = strings.TrimPrefix(address, "http://"); address == "" {
		return door, nil
	}
	at, err := ParseEndpoint(address)
	if err != nil {
		return door, &ValueError{Key: key, Value: clip(text), Cause: err.Error()}
	}
	accepted, _ := l.valueFor(name, kafka.Plain, plainInClear) // what is not true allows nothing
	door = HTTPDoor{Listen: address, TakesPlain: accepted.Bool}
	if encrypted {
		door.TLS, refusal = l.tls(Listener{Name: name, Protocol: "SSL", Bind: at})
	}
	return door, refusal
}
