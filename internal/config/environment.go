package config

import (
	"regexp"
	"slices"
	"strings"
)

// prefixes begin the names of variables that are settings, the weakest first. KAFKA_CFG_ is
// how widespread images of Kafka have them.
var prefixes = []string{"KAFKA_", "KAFKA_CFG_", "HOLDFAST_"}

// FromEnv finds the settings in an environment, by prefix and then by name: KAFKA_,
// KAFKA_CFG_ or HOLDFAST_, then the setting in capitals with _ for a dot, __ for an
// underscore and ___ for a dash. HOLDFAST_ outranks KAFKA_CFG_, which outranks KAFKA_.
func FromEnv(env []string) []Setting { return slices.Concat(fromEnv(env)...) }

// fromEnv is FromEnv, one list for each prefix.
func fromEnv(env []string) [][]Setting {
	lists := make([][]Setting, len(prefixes))
	for _, line := range env {
		name, value, _ := strings.Cut(line, "=")
		at := prefixOf(name)
		if at < 0 || foreign(prefixes[at], name[len(prefixes[at]):], value) || scriptVariable.MatchString(name) {
			continue
		}
		key := envKey(name[len(prefixes[at]):])
		if prefixes[at] == "KAFKA_CFG_" {
			key = withProtocolName(key)
		}
		if key != "listeners" || value != "" { // to Kafka's images an empty one says nothing
			lists[at] = append(lists[at], Setting{Key: key, Value: unescaped(key, value), Origin: name})
		}
	}
	for _, list := range lists {
		slices.SortFunc(list, func(a, b Setting) int { return strings.Compare(a.Origin, b.Origin) })
	}
	for _, line := range env {
		if value, ok := strings.CutPrefix(line, "CLUSTER_ID="); ok && value != "" {
			lists[0] = slices.Insert(lists[0], 0, Setting{Key: "cluster.id", Value: value, Origin: "CLUSTER_ID"})
		}
	}
	return lists
}

// prefixOf is the longest prefix of the name, -1 for none.
func prefixOf(name string) int {
	found := -1
	for i, p := range prefixes {
		if strings.HasPrefix(name, p) && (found < 0 || len(p) > len(prefixes[found])) {
			found = i
		}
	}
	return found
}

var envReplacer = strings.NewReplacer("___", "-", "__", "_", "_", ".")

func envKey(rest string) string {
	if rest == "KRAFT_CLUSTER_ID" {
		return "cluster.id"
	}
	return strings.ToLower(envReplacer.Replace(rest))
}

// withProtocolName reads LISTENER_NAME_SASL_SSL_ as the listener SASL_SSL, as bitnami/kafka does, unless that leaves
// no setting: listener.name.sasl.ssl.client.auth is for a listener called SASL.
func withProtocolName(key string) string {
	for _, name := range []string{"sasl_ssl", "sasl_plaintext"} {
		if rest, ok := strings.CutPrefix(key, listenerPrefix+strings.ReplaceAll(name, "_", ".")+"."); ok {
			if listener, _, known := parseListenerKey(listenerPrefix + name + "." + rest); known && listener == name {
				return listenerPrefix + name + "." + rest
			}
		}
	}
	return key
}

var variableReplacer = strings.NewReplacer("-", "___", "_", "__", ".", "_")

// spelledAs is how a setting is written at the place of another one: as a variable, if that origin is one.
func spelledAs(origin, key string) string {
	if !isVariable(origin) {
		return key
	}
	return prefixes[prefixOf(origin)] + strings.ToUpper(variableReplacer.Replace(key))
}

// isVariable tells the origin KAFKA_NODE_ID from KAFKA_1.properties:12.
func isVariable(origin string) bool { return prefixOf(origin) >= 0 && !strings.Contains(origin, ":") }

// serviceLink is the end of the variables that Kubernetes sets for a service, of which the
// name may go on behind the prefix: KAFKA_HEADLESS_SERVICE_HOST.
var serviceLink = regexp.MustCompile(`^(.+_)?(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)

var serviceAddress = regexp.MustCompile(`^(tcp|udp|sctp)://`)

// foreign reports whether a variable with our prefix is not a setting: those of Kafka's
// start scripts, those that Kubernetes sets for a service of that name, and those of our own
// client and tests. Everything else is judged, and told where it is not known.
func foreign(prefix, rest, value string) bool {
	if rest == "" || serviceLink.MatchString(rest) || (rest == "PORT" || strings.HasSuffix(rest, "_PORT")) && serviceAddress.MatchString(value) {
		return true
	}
	var scripts, starts []string
	switch prefix {
	case "KAFKA_":
		scripts = []string{"VERSION", "HOME", "OPTS", "SCALA_VERSION"}
		starts = []string{"HEAP_OPT", "JVM_", "GC_LOG_", "JMX_", "LOG4J_", "TOOLS_LOG4J_"}
	case "HOLDFAST_":
		scripts = []string{"BROKERS", "PROFILE", "ADMIN", "OUTPUT", "FAULT", "CONFIG", "COMMAND_CONFIG", "VERSION", "HOME", "ALLOW_MISSING"}
		starts = []string{"CLIENT_", "RIG_", "PEER_", "TEST_"}
	}
	return slices.Contains(scripts, rest) || slices.ContainsFunc(starts, func(start string) bool { return strings.HasPrefix(rest, start) })
}
