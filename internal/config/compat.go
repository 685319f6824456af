package config

import (
	"cmp"
	"slices"
	"strings"
)

// CompatSettings is the configuration file of the compat image, which runs what was written for Kafka's images. A broker
// that is given exactly these settings follows the rules of the compat files here, besides those of the plain image.
const CompatSettings = ImageSettings + "auto.create.topics.enable=true\n"

// CompatUser is the user of the compat image. It is that of apache/kafka and cp-kafka, to whom mounted files often belong.
const CompatUser = 1000

// The variables that only the compat image reads.
const (
	// SecretVariable holds the secret that brokers share.
	SecretVariable = "HOLDFAST_BROKER_SECRET"
	// propertiesVariable names the file that kafka-server-start was called with.
	propertiesVariable = "HOLDFAST_SERVER_PROPERTIES"
	topicsVariable     = "KAFKA_CREATE_TOPICS"
	separatorVariable  = "KAFKA_CREATE_TOPICS_SEPARATOR"
)

// oldAddressKeys said where a broker is before there were listeners. Files for wurstmeister/kafka still have them.
var oldAddressKeys = []string{"host.name", "port", "advertised.host.name", "advertised.port"}

func isCompat(file []Setting) bool { return isExactly(file, CompatSettings) }

// settingsEnv is env without the variables that the compat image reads by rules of its own.
func settingsEnv(s Sources, env []string) []string {
	if !isCompat(s.File) {
		return env
	}
	return slices.DeleteFunc(slices.Clone(env), func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return slices.Contains([]string{SecretVariable, propertiesVariable, topicsVariable, separatorVariable}, name) ||
			slices.ContainsFunc(FromEnv([]string{line}), func(set Setting) bool { return slices.Contains(oldAddressKeys, set.Key) })
	})
}

// written has the last word of file, variables and flags on each key, also on those that have no effect here.
type written map[string]Setting

func writtenIn(sources ...[]Setting) written {
	all := written{}
	for _, set := range slices.Concat(sources...) {
		set.Value = strings.TrimSpace(set.Value)
		all[set.Key] = set
	}
	return all
}

// first is the first of the keys that has a value.
func (w written) first(keys ...string) (Setting, bool) {
	for _, key := range keys {
		if w[key].Value != "" {
			return w[key], true
		}
	}
	return Setting{}, false
}

// runCompat applies the rules of the compat image. It comes before listeners are derived from what it advertises.
func (x *script) runCompat(w written) {
	x.made.Compat = true
	x.readTopics()
	x.findOthers(w)
	x.openControllerPort()
	x.obeyOldAddress(w)
	x.advertiseLocalhost(w)
}

// obeyOldAddress reads host and port as Kafka 2 did: each pair counts only where its list of listeners is not set.
func (x *script) obeyOldAddress(w written) {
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
		x.warn("HOSTNAME_COMMAND", "no command is run here; set KAFKA_ADVERTISED_HOST_NAME to its result"+passedOver)
	}
}

func plaintextAt(host, port string) string {
	if strings.Contains(host, ":") && !strings.HasPrefix(host, "[") {
		host = "[" + host + "]"
	}
	return "PLAINTEXT://" + host + ":" + port
}

// advertiseLocalhost makes `docker run -p 9092:9092` enough, as it is for apache/kafka. The images for ZooKeeper, and
// bitnami/kafka, advertise the container's name instead, which other containers can reach.
func (x *script) advertiseLocalhost(w written) {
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
