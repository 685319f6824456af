package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// LinkPrefix is the key prefix for links, the connections to the source clusters of mirrors. A link has
// mirror.link.NAME.bootstrap.servers, and a Kafka client's TLS and SASL properties under the same prefix.
const LinkPrefix = "mirror.link."

// LinkServers is the link property that holds the addresses of the source cluster.
const LinkServers = "bootstrap.servers"

// LinkSchemas is the link property that selects which schemas must be copied from the source cluster. The other
// constants are its values.
const (
	LinkSchemas = "schemas"

	AllSchemas     = "all"
	VisibleSchemas = "visible" // only the schemas that the link's user may see
	NoSchemas      = "none"
)

var linkName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,62}$`)

// CheckLinkName returns an error if the link name cannot be used inside a setting's key or an environment
// variable's name.
func CheckLinkName(name string) error {
	if !linkName.MatchString(name) {
		return fmt.Errorf("%q is not the name of a link; expected up to 63 lower-case letters, digits, - and _", clip(name))
	}
	return nil
}

var mirrorTable = []Key{
	{Name: "mirror.window.max.ms", Type: Long, Default: "300000", Rule: atLeast(1), Importance: Medium, Travel: local,
		Doc: "Health fails while the replication lag (RPO) of a standby is longer than this."},
}

// Links returns the sorted names of the mirror links that are configured on this broker.
func (b *Broker) Links() []string { return slices.Sorted(maps.Keys(b.links)) }

// Link returns the client properties of the named mirror link, including secrets, with the key prefix removed. It
// returns nil if there is no such link.
func (b *Broker) Link(name string) []Setting { return b.links[name] }

// LinkSkipsSchemas reports whether the named mirror link is configured with schemas=none.
func (b *Broker) LinkSkipsSchemas(name string) bool {
	return slices.ContainsFunc(b.links[name], func(p Setting) bool { return p.Key == LinkSchemas && p.Value == NoSchemas })
}

var protocolPrefix = regexp.MustCompile(`^(?i)((?:SASL_)?(?:PLAINTEXT|SSL))://(.+)$`)

// CutProtocol splits a bootstrap.servers entry such as PLAINTEXT://host:9092 into protocol and address. An entry
// without a protocol is returned unchanged as the address.
func CutProtocol(server string) (protocol, address string) {
	if parts := protocolPrefix.FindStringSubmatch(server); parts != nil {
		return strings.ToUpper(parts[1]), parts[2]
	}
	return "", server
}

// fillLinks groups the mirror.link.* settings by link, and validates each link's name and bootstrap.servers. The
// other properties are validated by the code that connects to the source cluster.
func (b *Broker) fillLinks() (refused []*ValueError) {
	b.links = map[string][]Setting{}
	for _, key := range slices.Sorted(maps.Keys(b.layers.static)) {
		rest, ok := strings.CutPrefix(key, LinkPrefix)
		if !ok {
			continue
		}
		name, property, _ := strings.Cut(rest, ".")
		if err := CheckLinkName(name); err != nil {
			refused = append(refused, &ValueError{Key: key, Cause: err.Error()})
			continue
		}
		b.links[name] = append(b.links[name], Setting{Key: property, Value: b.layers.static[key], Origin: key})
	}
	for _, name := range b.Links() {
		key := LinkPrefix + name + "." + LinkServers
		servers, _ := ParseValue(List, b.layers.static[key]) // Parsing a list cannot fail.
		for i, server := range servers.List {
			_, servers.List[i] = CutProtocol(server)
		}
		if len(servers.List) == 0 {
			refused = append(refused, &ValueError{Key: key, Cause: "the link has other settings, but not this one; set it to HOST:PORT"})
		} else if err := addresses(servers); err != nil {
			refused = append(refused, &ValueError{Key: key, Cause: err.Error()})
		}
	}
	return refused
}

// MirrorSettings returns the topic overrides for a mirror whose source topic has the effective settings `ofSource`.
// Keys that are absent from the result must be left unset on the mirror.
func MirrorSettings(ofSource map[string]string, standby bool) map[string]string {
	settings := map[string]string{}
	for _, key := range MirroredKeys(standby) {
		if IsSchemaValidationKey(key) {
			continue
		}
		row, _ := TopicKey(key)
		value, stated := ofSource[key]
		switch {
		case stated && ValidateTopic(map[string]string{key: value}) == nil && (value != "" || key == "cleanup.policy"):
			settings[key] = value
		case row.Travel.fallback != nil:
			settings[key] = *row.Travel.fallback
		}
	}
	if ValidateTopic(settings) != nil { // The only possible conflict is between the minimum and the maximum compaction lag.
		settings["max.compaction.lag.ms"] = maxLong
	}
	maps.Copy(settings, keyValidation.mirrored(ofSource))
	maps.Copy(settings, valueValidation.mirrored(ofSource))
	return settings
}
