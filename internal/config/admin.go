package config

import (
	"strings"

	"holdfast/internal/protocol/kafka"
)

// AdminListener is the name of the admin listener in settings of single listeners:
// listener.name.admin.ssl.keystore.location.
const AdminListener = "ADMIN"

// fillAdmin reads where the admin listener is, and what it encrypts with.
func (b *Broker) fillAdmin(v map[string]Value) []*ValueError {
	text := v["admin.listen"].Text
	address, encrypted := strings.CutPrefix(text, "https://")
	if address = strings.TrimPrefix(address, "http://"); address == "" {
		return nil
	}
	at, err := ParseEndpoint(address)
	if err != nil {
		return []*ValueError{{Key: "admin.listen", Value: clip(text), Cause: err.Error()}}
	}
	b.AdminListen = address
	b.AdminConsole = v["admin.console"].Text
	b.AdminConsoleHosts = v["admin.console.hosts"].List
	accepted, _ := b.layers.valueFor(AdminListener, kafka.Plain, plainInClear) // what is not true allows nothing
	b.AdminPlain = accepted.Bool
	if encrypted {
		var refusal *ValueError
		if b.AdminTLS, refusal = b.layers.tls(Listener{Name: AdminListener, Protocol: "SSL", Bind: at}); refusal != nil {
			return []*ValueError{refusal}
		}
	}
	return nil
}
