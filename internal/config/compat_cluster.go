package config

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// deriveBootstrap converts Kafka's list of controllers into the bootstrap setting. A broker that seems to be one of
// several but cannot find its peers is not allowed to start: each broker would create a separate cluster, and
// clients would write to whichever cluster they reach.
func (x *script) deriveBootstrap(w rawSettings) {
	x.container.Secret = strings.TrimSpace(x.variables[SecretVariable])
	_, inFile := w.first("broker.secret.file")
	if inFile && x.container.Secret != "" {
		x.refuse(SecretVariable, "broker.secret.file is set, too; remove one of them")
	}
	hasSecret := inFile || x.container.Secret != ""
	controllers, listed := w.first(kafkaControllers...)
	bootstrap, told := w.first("bootstrap")
	switch {
	case told && !hasSecret:
		x.refuse(bootstrap.Key, oneOfSeveral+addLines(secretLine)+makeSecret)
	case told:
	case listed && hasSecret:
		x.set("bootstrap", strings.Join(addressesOf(controllers.Value), ","), controllers.Origin)
	case listed && listsOtherNodes(w, controllers):
		x.refuse(controllers.Key, oneOfSeveral+addLines(secretLine)+makeSecret)
	case listed:
		x.refuseReplicatedTopics()
	default:
		x.checkStandalone(w, hasSecret)
	}
}

const (
	oneOfSeveral = "this broker is one of several, and they need a shared secret."
	secretLine   = SecretVariable + ": ${HOLDFAST_SECRET}"
	makeSecret   = "\n\nMake the secret once, beside the Compose file:\n\n    echo \"HOLDFAST_SECRET=$(openssl rand -hex 32)\" >> .env"
)

func addLines(lines ...string) string {
	return " Add to the environment of every broker and controller:\n\n    " + strings.Join(lines, "\n    ")
}

// addressesOf returns the addresses in a voter list such as 1@a:9093,2@b:9093, without the node ids.
func addressesOf(controllers string) (list []string) {
	for _, item := range splitList(controllers) {
		list = append(list, item[strings.IndexByte(item, '@')+1:])
	}
	return list
}

// listsOtherNodes reports whether the list of controllers implies that the cluster has a node other than this
// broker.
func listsOtherNodes(w rawSettings, controllers Setting) bool {
	list := splitList(controllers.Value)
	if len(list) != 1 {
		return len(list) > 1
	}
	if roles, ok := w.first("process.roles"); ok && len(splitList(roles.Value)) == 1 {
		return true // A node with only one role needs another node for the other role.
	}
	self, _ := w.first("node.id", "broker.id")
	if voter, _, hasID := strings.Cut(list[0], "@"); hasID {
		return self.Value != "" && voter != self.Value
	}
	return mayBeOtherHost(w, list[0]) && multiBrokerHint(w) != ""
}

// mayBeOtherHost reports whether an address is neither a loopback address nor on a host that this broker advertises.
func mayBeOtherHost(w rawSettings, address string) bool {
	at, _ := ParseEndpoint(address) // An address that does not parse matches no host.
	return !at.Loopback() && !slices.Contains(advertisedHosts(w), at.Host)
}

// checkStandalone handles a broker whose configuration lists no controllers, as in a ZooKeeper setup. It records an
// error if the broker nevertheless seems to be one of several, because the broker cannot find its peers.
func (x *script) checkStandalone(w rawSettings, hasSecret bool) {
	zookeeper, shared := w.first("zookeeper.connect")
	key, hint, lines, alone := zookeeper.Key, "", []string{x.bootstrapLine(w)}, spelledAs(zookeeper.Origin, zookeeper.Key)
	switch {
	case x.container.Secret != "":
		key, hint, alone = SecretVariable, "it has a secret to share", SecretVariable
	case shared:
		hint = multiBrokerHint(w)
	}
	if hint == "" {
		x.refuseReplicatedTopics()
		return
	}
	advice := ""
	if !hasSecret {
		lines, advice = append(lines, secretLine), makeSecret
	}
	x.refuse(key, fmt.Sprintf("this broker seems to be one of several, because %s. Holdfast does not use ZooKeeper, so it cannot "+
		"find the others.%s%s\n\nIf it is the only broker, remove %s instead", hint, addLines(lines...), advice, alone))
}

// bootstrapLine returns an example HOLDFAST_BOOTSTRAP line for error messages. The example begins with this
// broker's advertised address, if the address is known.
func (x *script) bootstrapLine(w rawSettings) string {
	own := "HOST:PORT"
	// If the list is invalid, the example keeps its HOST:PORT placeholder.
	advertised, _ := parseNamedList(splitList(w["advertised.listeners"].Value))
	between := strings.ToUpper(w["inter.broker.listener.name"].Value)
	for _, a := range slices.Backward(advertised) {
		if !a.at.Wildcard() && !a.at.Loopback() && (between == "" || between == a.name) {
			own = a.at.String()
		}
	}
	return "HOLDFAST_BOOTSTRAP: " + own + ",HOST:PORT,HOST:PORT # the inter-broker listener of each broker, the same list on all"
}

var numberedHost = regexp.MustCompile(`^[^.]*[^.0-9]0*([0-9]{1,2})(\.|$)`)

// multiBrokerHint returns a phrase that says why this broker seems to be one of several, or "" if nothing suggests
// so. The hints are a replication factor or min.insync.replicas above 1, a broker id above 1, and an advertised
// host name that ends in a number other than 1, such as kafka-0 or kafka2.
//
// The ids 0 and 1 are no hint, because single brokers nearly always have one of them, and a hint stops the broker.
// Such a broker starts, and multiBrokerKeys makes `cluster health` warn that the broker may have been meant to have
// peers.
func multiBrokerHint(w rawSettings) string {
	for _, key := range []string{"default.replication.factor", "offsets.topic.replication.factor",
		"transaction.state.log.replication.factor", "min.insync.replicas"} {
		if factor, _ := strconv.Atoi(w[key].Value); factor > 1 {
			return fmt.Sprintf("%s is %d", spelledAs(w[key].Origin, key), factor)
		}
	}
	self, _ := w.first("node.id", "broker.id")
	if id, _ := strconv.Atoi(self.Value); id > 1 {
		return fmt.Sprintf("its id is %d", id)
	}
	for _, host := range advertisedHosts(w) {
		if m := numberedHost.FindStringSubmatch(host); m != nil && m[1] != "1" {
			return "it is called " + host
		}
	}
	return ""
}

// advertisedHosts returns the configured advertised host names. It omits IP addresses and host names generated by a
// container engine, because digits in those say nothing about the number of brokers.
func advertisedHosts(w rawSettings) (hosts []string) {
	// An invalid list is reported later, when all settings are validated.
	advertised, _ := parseNamedList(splitList(w["advertised.listeners"].Value))
	hosts = []string{w["advertised.host.name"].Value}
	for _, a := range advertised {
		hosts = append(hosts, a.at.Host)
	}
	return slices.DeleteFunc(hosts, func(host string) bool {
		_, notAddress := netip.ParseAddr(host)
		return notAddress == nil || generatedHostname.MatchString(host)
	})
}

var generatedHostname = regexp.MustCompile(`^[0-9a-f]{12}$`)

// refuseReplicatedTopics records an error if KAFKA_CREATE_TOPICS asks a standalone broker for more than one
// replica. The broker would otherwise wait for peers that do not exist.
func (x *script) refuseReplicatedTopics() {
	for _, t := range x.container.Topics {
		if t.Replicas > 1 {
			x.refuse(topicsVariable, fmt.Sprintf("topic %s asks for %d replicas, but this broker is alone. Write %[1]s:%[3]d:1 if it "+
				"is the only broker. Otherwise they need each other's addresses and a shared secret.%s%s", clip(t.Name), t.Replicas,
				max(t.Partitions, 1), addLines(x.bootstrapLine(nil), secretLine), makeSecret))
		}
	}
}

// openControllerPort opens Kafka's controller listeners for connections from other brokers only, because the voter
// list gives the other brokers those addresses.
func (x *script) openControllerPort() {
	text := func(key string) []string { return splitList(x.settings.static[key]) }
	if roles := text("process.roles"); len(roles) > 0 && !roleOf(roles).HoldsPartitions() {
		return // A controller-only node already opens its controller listener, for all callers.
	}
	closed := listenerSettings{controllers: text("controller.listener.names")}
	listeners, _ := parseNamedList(text("listeners")) // An invalid list is reported later, when all settings are validated.
	for _, l := range listeners {
		if closed.controller(l.name) {
			x.container.BrokersOnly = append(x.container.BrokersOnly, Listener{Name: l.name, Bind: l.at})
		}
	}
}
