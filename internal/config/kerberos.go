package config

import (
	"cmp"
	"strings"

	"holdfast/internal/config/subject"
	"holdfast/internal/protocol/kafka"
)

const (
	kerberosServiceKey = "sasl.kerberos.service.name"
	// KerberosRulesKey is the setting that maps Kerberos principals to user names.
	KerberosRulesKey = "sasl.kerberos.principal.to.local.rules"

	// kerberosModule is part of Java, whereas the login modules of the other mechanisms are part of Kafka.
	kerberosModule = "com.sun.security.auth.module.Krb5LoginModule"
)

// Kerberos holds the settings that decide which tickets a listener with GSSAPI accepts.
type Kerberos struct {
	Setting string // the key of the sasl.jaas.config that names the keytab
	Keytab  string // the path of the keytab
	Service string // the first part of the broker's principals, such as "kafka"
	Realm   string // the realm of the broker's principals, or empty for the default realm
	Rules   subject.KerberosRules
}

// kerberos parses and validates the GSSAPI settings of a listener.
func (l layers) kerberos(on Listener) (*Kerberos, *ValueError) {
	key, text := l.forMechanism(on.Name, kafka.GSSAPI, "sasl.jaas.config")
	if isBrokerClientJAAS(key) {
		key, text = intendedSetting{on, kafka.GSSAPI, "sasl.jaas.config"}.key(), ""
	}
	m, err := parseJAAS(text)
	if err != nil || m.options["keyTab"] == "" || m.options["principal"] == "" {
		return nil, &ValueError{Key: key, Cause: "GSSAPI needs the broker's keytab and principal; write " + kerberosModule +
			` required useKeyTab=true keyTab="FILE" principal="kafka/HOST@REALM";`}
	}
	name, realm, _ := strings.Cut(m.options["principal"], "@")
	firstPart, _, _ := strings.Cut(name, "/")
	_, service := l.forMechanism(on.Name, kafka.GSSAPI, kerberosServiceKey)
	k := &Kerberos{Setting: key, Keytab: m.options["keyTab"], Service: cmp.Or(strings.TrimSpace(service), firstPart), Realm: realm}
	key, text = l.forMechanism(on.Name, kafka.GSSAPI, KerberosRulesKey)
	if k.Rules, err = subject.ParseKerberosRules(splitList(text)); err != nil {
		return nil, &ValueError{Key: key, Value: clip(text), Cause: err.Error()}
	}
	return k, nil
}
