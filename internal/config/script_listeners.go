package config

import (
	"fmt"
	"slices"
	"strings"
)

// deriveListeners derives listeners from advertised.listeners, if an environment variable sets advertised.listeners
// and no variable or flag sets listeners.
//
// It replaces only a single PLAINTEXT listener, such as the default or the image's listener, and keeps that
// listener's host. A broker that was configured for loopback or for TLS is therefore never exposed more widely.
func (x *script) deriveListeners() {
	const key = "advertised.listeners"
	if !isVariable(x.origins[key]) || x.outranksFiles("listeners") {
		return
	}
	text := func(name string) []string {
		text, _ := x.settings.forListener("", name)
		return splitList(text)
	}
	given, err := parseNamedList(text("listeners"))
	if err != nil || len(given) != 1 || given[0].name != "PLAINTEXT" {
		return
	}
	if x.settings.declaredListeners()[0].Protocol != "PLAINTEXT" && !x.outranksFiles("listener.security.protocol.map") {
		return // A configuration file maps the listener name PLAINTEXT to a secure protocol.
	}
	advertised, _ := parseNamedList(text(key)) // An invalid list is reported later, when all settings are validated.
	closed := listenerSettings{controllers: text("controller.listener.names")}
	advertised = slices.DeleteFunc(advertised, func(a named) bool { return closed.controller(a.name) })
	switch {
	case len(advertised) == 0:
	case len(advertised) == 1 && advertised[0].name == given[0].name:
		x.addSecondAddress(given[0], advertised[0].at.Port)
	default:
		x.listenAsAdvertised(given[0].at.Host, advertised)
	}
}

// addSecondAddress makes the image's listener also bind the advertised port. Two kinds of setups advertise only
// PLAINTEXT://HOST:29092: those for Kafka's images expect a listener on 29092, and others map that port to the
// image's 9092. Binding both ports serves both kinds.
func (x *script) addSecondAddress(given named, port int) {
	admin, _ := x.settings.forListener("", "admin.listen")
	if x.origins["listeners"] == imageOrigin && port != 0 && port != given.at.Port && !strings.HasSuffix(admin, fmt.Sprintf(":%d", port)) {
		x.container.SecondAddresses[given.name] = Endpoint{Host: given.at.Host, Port: port}
	}
}

func (x *script) listenAsAdvertised(host string, advertised []named) {
	origin := x.origins["advertised.listeners"]
	var listeners []string
	for i, a := range advertised {
		if j := slices.IndexFunc(advertised, func(b named) bool { return b.at.Port == a.at.Port }); j < i && a.at.Port != 0 {
			x.refuse("advertised.listeners", fmt.Sprintf("listeners %s and %s would both listen on port %d; give each its own in %s",
				advertised[j].name, a.name, a.at.Port, spelledAs(origin, "listeners")))
		}
		listeners = append(listeners, Listener{Name: a.name, Bind: Endpoint{Host: host, Port: a.at.Port}}.String())
	}
	x.set("listeners", strings.Join(listeners, ","), origin)
}
