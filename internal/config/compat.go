package config

import (
	"cmp"
	"slices"
	"strings"
)

// CompatSettings is the configuration file of the compat image, the container image that runs setups written for
// Kafka's images. A broker whose file has exactly these settings applies the rules in compat*.go, in addition to
// the rules of the plain image.
const CompatSettings = ImageSettings + "auto.create.topics.enable=true\n"

// CompatUser is the user id of the compat container image. The images apache/kafka and cp-kafka use the same id, so
// mounted files often belong to this user.
const CompatUser = 1000

// These environment variables are read only by the compat container image.
const (
	// SecretVariable is the environment variable that holds the secret with which brokers authenticate each other.
	SecretVariable = "HOLDFAST_BROKER_SECRET"
	// propertiesVariable is the environment variable that holds the path of the properties file passed to
	// kafka-server-start.
	propertiesVariable = "HOLDFAST_SERVER_PROPERTIES"
	topicsVariable     = "KAFKA_CREATE_TOPICS"
	separatorVariable  = "KAFKA_CREATE_TOPICS_SEPARATOR"
)

// legacyAddressKeys are the settings that gave a broker's address before Kafka had listeners. Setups for
// wurstmeister/kafka still use these settings.
var legacyAddressKeys = []string{"host.name", "port", "advertised.host.name", "advertised.port"}

func isCompat(file []Setting) bool { return isExactly(file, CompatSettings) }

// settingsEnv returns the environment variables to convert into settings. In the compat image, it omits the
// variables that the image handles with special rules.
func settingsEnv(s Sources, env []string) []string {
	if !isCompat(s.File) {
		return env
	}
	return slices.DeleteFunc(slices.Clone(env), func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return slices.Contains([]string{SecretVariable, propertiesVariable, topicsVariable, separatorVariable}, name) ||
			slices.ContainsFunc(FromEnv([]string{line}), func(set Setting) bool { return slices.Contains(legacyAddressKeys, set.Key) })
	})
}

// rawSettings maps each key to its final value after the file, environment variables and flags are merged. The map
// includes keys that have no effect in Holdfast.
type rawSettings map[string]Setting

func mergeRaw(sources ...[]Setting) rawSettings {
	all := rawSettings{}
	for _, set := range slices.Concat(sources...) {
		set.Value = strings.TrimSpace(set.Value)
		all[set.Key] = set
	}
	return all
}

// first returns the setting of the first key in `keys` that has a non-empty value.
func (w rawSettings) first(keys ...string) (Setting, bool) {
	for _, key := range keys {
		if w[key].Value != "" {
			return w[key], true
		}
	}
	return Setting{}, false
}

// runCompat applies the startup rules of the compat image. It must run before deriveListeners, which reads the
// advertised.listeners that these rules may set.
func (x *script) runCompat(w rawSettings) {
	x.container.Compat = true
	x.readTopics()
	x.deriveBootstrap(w)
	x.openControllerPort()
	x.applyLegacyAddress(w)
	x.advertiseLocalhost(w)
}

// applyLegacyAddress interprets the old address settings as Kafka 2 did. host.name and port apply only if listeners
// is not set, and their advertised.* counterparts apply only if advertised.listeners is not set.
func (x *script) applyLegacyAddress(w rawSettings) {
	port := cmp.Or(w["port"].Value, "9092")
	if set, ok := w.first("port", "host.name"); ok && x.origins["listeners"] == imageOrigin {
		x.set("listeners", plaintextAt(w["host.name"].Value, port), set.Origin)
	}
	set, ok := w.first("advertised.host.name", "advertised.port")
	if ok && x.settings.static["advertised.listeners"] == "" {
		host := cmp.Or(w["advertised.host.name"].Value, w["host.name"].Value)
		x.set("advertised.listeners", plaintextAt(host, cmp.Or(w["advertised.port"].Value, port)), set.Origin)
	}
	if x.variables["HOSTNAME_COMMAND"] != "" && x.settings.static["advertised.listeners"] == "" {
		x.warnIgnored("HOSTNAME_COMMAND", "no command is run here; set KAFKA_ADVERTISED_HOST_NAME to its result")
	}
}

func plaintextAt(host, port string) string {
	if strings.Contains(host, ":") && !strings.HasPrefix(host, "[") {
		host = "[" + host + "]"
	}
	return "PLAINTEXT://" + host + ":" + port
}

// advertiseLocalhost advertises localhost:9092 by default, so that `docker run -p 9092:9092` works as it does with
// apache/kafka. It leaves setups for ZooKeeper-based images and bitnami/kafka alone, because those images advertise
// the container's name, which other containers can reach.
func (x *script) advertiseLocalhost(w rawSettings) {
	_, placed := w.first("advertised.listeners", "zookeeper.connect")
	bitnami := false
	for name := range x.variables {
		bitnami = bitnami || strings.HasPrefix(name, "KAFKA_CFG_")
	}
	if !placed && !bitnami && x.origins["listeners"] == imageOrigin && x.settings.static["advertised.listeners"] == "" &&
		x.settings.static["bootstrap"] == "" {
		x.set("advertised.listeners", plaintextAt("localhost", "9092"), imageOrigin)
	}
}
