package config

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
)

// Listener is one named door of the broker.
type Listener struct {
	Name     string // upper case, as clients of Kafka know it
	Protocol string // security protocol: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL
	TLS      *TLS   // nil: clients speak in the clear
	Bind     Endpoint
	// Advertised is what clients are told to connect to. Its port is 0 exactly when
	// the listener's is: the port becomes known when the listener is open.
	Advertised Endpoint
}

// Login reports whether clients of the listener have to log in.
func (l Listener) Login() bool { return l.Protocol == "SASL_PLAINTEXT" || l.Protocol == "SASL_SSL" }

// Proves reports whether clients of the listener have to prove who they are.
func (l Listener) Proves() bool {
	return l.Login() || l.TLS != nil && l.TLS.ClientAuth == ClientAuthRequired
}

// Endpoint is a host and a port. An empty host is every interface; port 0 is
// any free one.
type Endpoint struct {
	Host string
	Port int
}

// String is HOST:PORT, with brackets around an IPv6 address.
func (e Endpoint) String() string {
	if strings.Contains(e.Host, ":") {
		return "[" + e.Host + "]:" + strconv.Itoa(e.Port)
	}
	return e.Host + ":" + strconv.Itoa(e.Port)
}

// Wildcard reports whether the host stands for every interface.
func (e Endpoint) Wildcard() bool {
	if e.Host == "" {
		return true
	}
	addr, err := netip.ParseAddr(e.Host)
	return err == nil && addr.IsUnspecified()
}

// Loopback reports whether the host is this machine only.
func (e Endpoint) Loopback() bool {
	if e.Host == "localhost" {
		return true
	}
	addr, err := netip.ParseAddr(e.Host)
	return err == nil && addr.IsLoopback()
}

// IsLoopback reports whether HOST:PORT, the end of a connection, is on this machine
// for certain.
func IsLoopback(address string) bool {
	e, err := ParseEndpoint(address)
	return err == nil && e.Loopback()
}

// String is NAME://HOST:PORT.
func (l Listener) String() string { return l.Name + "://" + l.Bind.String() }

// ParseEndpoint reads HOST:PORT, with an IPv6 address in brackets.
func ParseEndpoint(text string) (Endpoint, error) {
	i := strings.LastIndexByte(text, ':')
	if i < 0 {
		return Endpoint{}, fmt.Errorf("%q has no port; expected HOST:PORT", clip(text))
	}
	host := text[:i]
	port, err := strconv.ParseUint(text[i+1:], 10, 16)
	if err != nil {
		return Endpoint{}, fmt.Errorf("%q is not a port from 0 to 65535", clip(text[i+1:]))
	}
	inner, bracketed := strings.CutPrefix(host, "[")
	if bracketed {
		if inner, bracketed = strings.CutSuffix(inner, "]"); !bracketed {
			return Endpoint{}, fmt.Errorf("%q is missing a closing bracket", clip(host))
		}
		host = inner
	}
	if strings.ContainsFunc(host, notOfHost) || (strings.Contains(host, ":") && !bracketed) {
		return Endpoint{}, fmt.Errorf("%q is not a host; write an IPv6 address in brackets", clip(host))
	}
	return Endpoint{Host: host, Port: int(port)}, nil
}

// notOfHost finds what no name or address of a machine has: a variable that nobody
// replaced, a quote, a path.
func notOfHost(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-._:%", r)
}

// named is one NAME://HOST:PORT of a list.
type named struct {
	name string
	at   Endpoint
}

func parseNamed(item string) (named, error) {
	name, rest, ok := strings.Cut(item, "://")
	if !ok {
		return named{}, fmt.Errorf("%q: expected NAME://HOST:PORT, for example PLAINTEXT://127.0.0.1:9092", clip(item))
	}
	name = strings.ToUpper(name)
	if name == "" || strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-") != "" {
		return named{}, fmt.Errorf("%q is not a listener name; expected letters, digits and _", clip(name))
	}
	at, err := ParseEndpoint(rest)
	if err != nil {
		return named{}, fmt.Errorf("listener %s: %w", name, err)
	}
	return named{name: name, at: at}, nil
}

// parseNamedList reads a whole list, in which no name and no fixed address
// appears twice.
func parseNamedList(items []string) ([]named, error) {
	var list []named
	for _, item := range items {
		n, err := parseNamed(item)
		if err != nil {
			return nil, err
		}
		for _, other := range list {
			if other.name == n.name {
				return nil, fmt.Errorf("listener %s appears twice", n.name)
			}
		}
		list = append(list, n)
	}
	return list, nil
}

// parseProtocols reads listener.security.protocol.map.
func parseProtocols(items []string) (map[string]string, error) {
	protocols := make(map[string]string, len(items))
	for _, item := range items {
		name, protocol, ok := strings.Cut(item, ":")
		if !ok {
			return nil, fmt.Errorf("%q: expected NAME:PROTOCOL", clip(item))
		}
		protocols[strings.ToUpper(strings.TrimSpace(name))] = strings.ToUpper(strings.TrimSpace(protocol))
	}
	return protocols, nil
}

// listenerSettings are the texts that listeners are made of.
type listenerSettings struct {
	listeners, advertised, protocols []string
	controllers                      []string // names whose listeners are not opened
	hostname                         string   // of this machine; advertised where a wildcard listens
	tls                              func(Listener) (*TLS, *ValueError)
}

// resolve makes the listeners. Every error is in plain words and names the
// setting to change.
func (s listenerSettings) resolve() ([]Listener, *ValueError) {
	binds, err := parseNamedList(s.listeners)
	if err != nil {
		return nil, &ValueError{Key: "listeners", Cause: err.Error()}
	}
	advertised, err := parseNamedList(s.advertised)
	if err != nil {
		return nil, &ValueError{Key: "advertised.listeners", Cause: err.Error()}
	}
	protocols, err := parseProtocols(s.protocols)
	if err != nil {
		return nil, &ValueError{Key: "listener.security.protocol.map", Cause: err.Error()}
	}
	var list []Listener
	for _, bind := range binds {
		if s.controller(bind.name) {
			continue
		}
		l := Listener{Name: bind.name, Protocol: protocols[bind.name], Bind: bind.at}
		if refusal := l.refuseProtocol(); refusal != nil {
			return nil, refusal
		}
		var refusal *ValueError
		if l.Protocol == "SSL" || l.Protocol == "SASL_SSL" {
			if l.TLS, refusal = s.tls(l); refusal != nil {
				return nil, refusal
			}
		}
		if l.Advertised, refusal = s.advertise(l, advertised); refusal != nil {
			return nil, refusal
		}
		list = append(list, l)
	}
	if len(list) == 0 {
		return nil, &ValueError{Key: "listeners", Value: strings.Join(s.listeners, ","), Cause: "there is no listener for clients"}
	}
	return list, s.refuseStray(advertised, binds)
}

func (s listenerSettings) controller(name string) bool {
	for _, c := range s.controllers {
		if strings.EqualFold(c, name) {
			return true
		}
	}
	return false
}

func (l Listener) refuseProtocol() *ValueError {
	switch l.Protocol {
	case "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL":
		return nil
	case "":
		return &ValueError{Key: "listener.security.protocol.map", Cause: fmt.Sprintf("it does not name listener %s; add %s:PLAINTEXT", l.Name, l.Name)}
	}
	return &ValueError{Key: "listener.security.protocol.map", Value: clip(l.Protocol),
		Cause: "unknown security protocol; expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"}
}

// advertise decides what clients of a listener are told.
func (s listenerSettings) advertise(l Listener, advertised []named) (Endpoint, *ValueError) {
	for _, a := range advertised {
		if a.name != l.Name {
			continue
		}
		if a.at.Host == "" { // PLAINTEXT://:9092 is this machine's name, as in Kafka
			a.at.Host = s.hostname
		}
		if a.at.Wildcard() {
			return Endpoint{}, &ValueError{Key: "advertised.listeners", Value: a.name + "://" + a.at.String(),
				Cause: "clients cannot connect to a wildcard address; use a host name or address of this machine that they can reach"}
		}
		if a.at.Port == 0 && l.Bind.Port != 0 {
			a.at.Port = l.Bind.Port
		}
		return a.at, nil
	}
	at := l.Bind
	if at.Wildcard() {
		at.Host = s.hostname
	}
	if at.Host == "" {
		return Endpoint{}, &ValueError{Key: "advertised.listeners", Cause: fmt.Sprintf(
			"listener %s is open on every interface, and this machine has no host name; set %s://HOST:%d", l.Name, l.Name, l.Bind.Port)}
	}
	return at, nil
}

// refuseStray refuses an advertised name that no listener has.
func (s listenerSettings) refuseStray(advertised, binds []named) *ValueError {
	for _, a := range advertised {
		known := s.controller(a.name)
		for _, b := range binds {
			known = known || a.name == b.name
		}
		if !known {
			return &ValueError{Key: "advertised.listeners", Value: a.name, Cause: "no listener has that name"}
		}
	}
	return nil
}
