package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// LinkPrefix begins the settings of links: mirror.link.NAME.bootstrap.servers, and a Kafka client's for TLS and SASL.
const LinkPrefix = "mirror.link."

// LinkServers is the property of a link that says where its source is.
const LinkServers = "bootstrap.servers"

// LinkSchemas is the property of a link that says which schemas it has to copy, and these are its values.
const (
	LinkSchemas = "schemas"

	AllSchemas     = "all"
	VisibleSchemas = "visible" // to the link's user
	NoSchemas      = "none"
)

var linkName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,62}$`)

// CheckLinkName refuses what cannot stand in the name of a setting or a variable.
func CheckLinkName(name string) error {
	if !linkName.MatchString(name) {
		return fmt.Errorf("%q is not the name of a link; expected up to 63 lower-case letters, digits, - and _", clip(name))
	}
	return nil
}

var mirrorTable = []Key{
	{Name: "mirror.window.max.ms", Type: Long, Default: "300000", Rule: atLeast(1), Importance: Medium,
		Doc: "Health fails while the loss window of a standby is longer than this."},
}

// Links are the names of the links that this broker has settings for.
func (b *Broker) Links() []string { return slices.Sorted(maps.Keys(b.links)) }

// Link are the properties of one, without their prefix and with their secrets; none: there is no such link.
func (b *Broker) Link(name string) []Setting { return b.links[name] }

// LinkSkipsSchemas reports whether a link is set to copy none.
func (b *Broker) LinkSkipsSchemas(name string) bool {
	return slices.ContainsFunc(b.links[name], func(p Setting) bool { return p.Key == LinkSchemas && p.Value == NoSchemas })
}

var protocolPrefix = regexp.MustCompile(`^(?i)((?:SASL_)?(?:PLAINTEXT|SSL))://(.+)$`)

// CutProtocol splits an entry of bootstrap.servers such as PLAINTEXT://host:9092. Any other entry is all address.
func CutProtocol(server string) (protocol, address string) {
	if parts := protocolPrefix.FindStringSubmatch(server); parts != nil {
		return strings.ToUpper(parts[1]), parts[2]
	}
	return "", server
}

// fillLinks reads what it takes to find each source. Whoever connects judges the other properties.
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
		servers, _ := ParseValue(List, b.layers.static[key]) // a list has no wrong value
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

// followed are the settings that a mirror takes from its source. The value is for a source that does not state one, or one
// that is not valid here: it keeps most. Empty: the cluster's default will do, because nothing is deleted by it.
var followed = map[string]*string{
	"cleanup.policy": new(""), "retention.ms": new("-1"), "retention.bytes": new("-1"),
	"delete.retention.ms": new(maxLong), "min.compaction.lag.ms": new(maxLong), "max.compaction.lag.ms": new(maxLong),
	"message.timestamp.before.max.ms": new(maxLong), "message.timestamp.after.max.ms": new(maxLong),
	"min.cleanable.dirty.ratio": nil, "segment.bytes": nil, "segment.ms": nil, "max.message.bytes": nil,
	"compression.type": nil, "message.timestamp.type": nil,
}

// FollowedKeys are the settings of a mirror that only its source decides. A standby takes the source's named groups, too.
func FollowedKeys(standby bool) []string {
	keys := slices.Sorted(maps.Keys(followed))
	if standby {
		keys = append(keys, GroupsKey, GroupsMaxKey)
	}
	return keys
}

// Followed are the settings of a mirror whose source has these in effect. A key that is missing is not set.
func Followed(ofSource map[string]string, standby bool) map[string]string {
	settings := map[string]string{}
	for _, key := range FollowedKeys(standby) {
		value, stated := ofSource[key]
		switch {
		case stated && ValidateTopic(map[string]string{key: value}) == nil && (value != "" || key == "cleanup.policy"):
			settings[key] = value
		case followed[key] != nil:
			settings[key] = *followed[key]
		}
	}
	if ValidateTopic(settings) != nil { // only the two lags can contradict each other
		settings["max.compaction.lag.ms"] = maxLong
	}
	return settings
}
