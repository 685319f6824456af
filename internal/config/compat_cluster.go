package config

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// findOthers turns Kafka's list of controllers into bootstrap. A broker that may be one of several, and cannot find the
// others, does not start: each would found a cluster of its own, and clients would write to whichever they meet.
func (x *script) findOthers(w written) {
	x.made.Secret = strings.TrimSpace(x.variables[SecretVariable])
	_, inFile := w.first("broker.secret.file")
	if inFile && x.made.Secret != "" {
		x.refuse(SecretVariable, "broker.secret.file is set, too; remove one of them")
	}
	hasSecret := inFile || x.made.Secret != ""
	controllers, listed := w.first(kafkaControllers...)
	bootstrap, told := w.first("bootstrap")
	switch {
	case told && !hasSecret:
		x.refuse(bootstrap.Key, oneOfSeveral+addLines(secretLine)+makeSecret)
	case told:
	case listed && hasSecret:
		x.set("bootstrap", strings.Join(addressesOf(controllers.Value), ","), controllers.Origin)
	case listed && namesOthers(w, controllers):
		x.refuse(controllers.Key, oneOfSeveral+addLines(secretLine)+makeSecret)
	case listed:
		x.refuseMoreCopies()
	default:
		x.refuseStray(w, hasSecret)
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

// addressesOf is the list 1@a:9093,2@b:9093 without its ids.
func addressesOf(controllers string) (list []string) {
	for _, item := range splitList(controllers) {
		list = append(list, item[strings.IndexByte(item, '@')+1:])
	}
	return list
}

// namesOthers reports whether a list of controllers has more than this broker in it.
func namesOthers(w written, controllers Setting) bool {
	list := splitList(controllers.Value)
	if len(list) != 1 {
		return len(list) > 1
	}
	if roles, ok := w.first("process.roles"); ok && len(splitList(roles.Value)) == 1 {
		return true // a broker needs a controller, and a controller brokers
	}
	self, _ := w.first("node.id", "broker.id")
	if voter, _, hasID := strings.Cut(list[0], "@"); hasID {
		return self.Value != "" && voter != self.Value
	}
	at, _ := ParseEndpoint(list[0]) // one that is wrong is nobody's
	return !at.Loopback() && !slices.Contains(advertisedHosts(w), at.Host) && signOfOthers(w) != ""
}

// refuseStray judges a broker for which nothing lists the others, as in a file with ZooKeeper.
func (x *script) refuseStray(w written, hasSecret bool) {
	zookeeper, shared := w.first("zookeeper.connect")
	key, sign, lines, alone := zookeeper.Key, "", []string{x.bootstrapLine(w)}, spelledAs(zookeeper.Origin, zookeeper.Key)
	switch {
	case x.made.Secret != "":
		key, sign, alone = SecretVariable, "it has a secret to share", SecretVariable
	case shared:
		sign = signOfOthers(w)
	}
	if sign == "" {
		x.refuseMoreCopies()
		return
	}
	advice := ""
	if !hasSecret {
		lines, advice = append(lines, secretLine), makeSecret
	}
	x.refuse(key, fmt.Sprintf("this broker seems to be one of several, because %s. Holdfast does not use ZooKeeper, so it cannot "+
		"find the others.%s%s\n\nIf it is the only broker, remove %s instead", sign, addLines(lines...), advice, alone))
}

// bootstrapLine begins the list with the one address that this broker knows.
func (x *script) bootstrapLine(w written) string {
	own := "HOST:PORT"
	advertised, _ := parseNamedList(splitList(w["advertised.listeners"].Value)) // a wrong list gives no example
	between := strings.ToUpper(w["inter.broker.listener.name"].Value)
	for _, a := range slices.Backward(advertised) {
		if !a.at.Wildcard() && !a.at.Loopback() && (between == "" || between == a.name) {
			own = a.at.String()
		}
	}
	return "HOLDFAST_BOOTSTRAP: " + own + ",HOST:PORT,HOST:PORT # the inter-broker listener of each broker, the same list on all"
}

var numberedHost = regexp.MustCompile(`^[^.]*[^.0-9]0*([0-9]{1,2})(\.|$)`)

// signOfOthers says what gives away that a broker is not the only one; empty: nothing does. Of brokers that are numbered
// from 0 or from 1, by id or by name, at most one shows no sign.
func signOfOthers(w written) string {
	for _, key := range []string{"default.replication.factor", "offsets.topic.replication.factor",
		"transaction.state.log.replication.factor", "min.insync.replicas"} {
		if copies, _ := strconv.Atoi(w[key].Value); copies > 1 {
			return fmt.Sprintf("%s is %d", spelledAs(w[key].Origin, key), copies)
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

// advertisedHosts are the names that were written down for clients. The name that an engine draws for a container says
// nothing, and neither does an IP address.
func advertisedHosts(w written) (hosts []string) {
	advertised, _ := parseNamedList(splitList(w["advertised.listeners"].Value)) // a wrong list is refused with the other settings
	hosts = []string{w["advertised.host.name"].Value}
	for _, a := range advertised {
		hosts = append(hosts, a.at.Host)
	}
	return slices.DeleteFunc(hosts, func(host string) bool {
		_, notAddress := netip.ParseAddr(host)
		return notAddress == nil || drawnHost.MatchString(host)
	})
}

var drawnHost = regexp.MustCompile(`^[0-9a-f]{12}$`)

// refuseMoreCopies stops a broker that is alone from waiting for the others that a topic asks for.
func (x *script) refuseMoreCopies() {
	for _, t := range x.made.Topics {
		if t.Replicas > 1 {
			x.refuse(topicsVariable, fmt.Sprintf("topic %s asks for %d replicas, but this broker is alone. Write %[1]s:%[3]d:1 if it "+
				"is the only broker. Otherwise they need each other's addresses and a shared secret.%s%s", clip(t.Name), t.Replicas,
				max(t.Partitions, 1), addLines(x.bootstrapLine(nil), secretLine), makeSecret))
		}
	}
}

// openControllerPort lets other brokers in where Kafka's controller would listen: that is the address in their list.
func (x *script) openControllerPort() {
	text := func(key string) []string { return splitList(x.settings.static[key]) }
	if roles := text("process.roles"); len(roles) > 0 && !roleOf(roles).HoldsPartitions() {
		return // it opens that listener for everybody
	}
	closed := listenerSettings{controllers: text("controller.listener.names")}
	listeners, _ := parseNamedList(text("listeners")) // a wrong list is refused with the other settings
	for _, l := range listeners {
		if closed.controller(l.name) {
			x.made.BrokersOnly = append(x.made.BrokersOnly, Listener{Name: l.name, Bind: l.at})
		}
	}
}
