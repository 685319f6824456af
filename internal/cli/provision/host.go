package provision

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/ops/failure"
)

const (
	// configDir is where the packages keep a broker's configuration.
	configDir  = "/etc/holdfast"
	clientPort = "9093"
)

// host is one machine of the cluster.
type host struct {
	ID   int32  `json:"id"`
	Name string `json:"name"`
	Rack string `json:"rack,omitempty"`
}

var (
	dnsName  = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$`)
	rackName = regexp.MustCompile(`^[\w./-]+$`)
)

// parseName returns the canonical form of a host name or an IP address. The result is safe in a path and in settings.
func parseName(text string) (string, error) {
	ip := net.ParseIP(text)
	if ip != nil && !ip.IsUnspecified() {
		return ip.String(), nil
	}
	name := strings.ToLower(text)
	if ip != nil || !dnsName.MatchString(name) {
		return "", failure.Usagef("%q: expected the host name or IP address that clients connect to, without a port", text)
	}
	return name, nil
}

// withHost returns `all` and the host that an argument HOST or HOST=RACK describes. Its id follows the highest one.
func withHost(all []host, argument string) ([]host, error) {
	text, rack, hasRack := strings.Cut(argument, "=")
	name, err := parseName(text)
	if err != nil {
		return nil, err
	}
	if hasRack && !rackName.MatchString(rack) {
		return nil, failure.Usagef("%q: expected a rack of letters, digits and . _ / - after the =", argument)
	}
	added := host{ID: 1, Name: name, Rack: rack}
	for _, other := range all {
		if other.Name == name {
			return nil, failure.Usagef("%s is already broker %d of this cluster", name, other.ID)
		}
		if hasRack != (other.Rack != "") {
			return nil, failure.Usagef("only one of %s and %s has a rack: write HOST=RACK for all hosts or for none", other.Name, name)
		}
		added.ID = max(added.ID, other.ID+1)
	}
	return append(slices.Clone(all), added), nil
}

func addresses(all []host) (list []string) {
	for _, h := range all {
		list = append(list, net.JoinHostPort(h.Name, clientPort))
	}
	return list
}

// settings returns the host's server.properties in a cluster of the hosts `all`.
func (h host) settings(all []host) []byte {
	// A broker listens on all interfaces, because its name may resolve to an address that the machine does not have.
	// Brokers with loopback addresses share a machine, so each listens only on its own.
	bind := ""
	if net.ParseIP(h.Name).IsLoopback() {
		bind = h.Name
	}
	text := fmt.Appendf(nil, "# After a change: systemctl restart holdfast\nnode.id=%d\n", h.ID)
	if h.Rack != "" {
		text = fmt.Appendf(text, "broker.rack=%s\n", h.Rack)
	}
	bootstrap := strings.Join(addresses(all), ",")
	if len(all) == 1 {
		bootstrap += "\n# With an empty disk, only `holdfast cluster create-admin` creates a cluster.\n" + config.WaitIfAloneKey + "=true"
	}
	return fmt.Appendf(text, `advertised.listeners=SASL_SSL://%s
listeners=SASL_SSL://%s
bootstrap=%s
log.dirs=/var/lib/holdfast

# The console and the metrics
admin.listen=https://%s
schema.registry.listen=https://%s

broker.secret.file=%s
ssl.keystore.location=%s
# Enforces ACLs from the first start.
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
`, net.JoinHostPort(h.Name, clientPort), net.JoinHostPort(bind, clientPort), bootstrap,
		net.JoinHostPort(bind, "9644"), net.JoinHostPort(bind, "8081"), configDir+"/"+secretFile, configDir+"/"+keystoreFile)
}
