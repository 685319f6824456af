package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// usersMax limits the number of users in environment variables, because each user adds some milliseconds to
// startup.
const usersMax = 200

// configureUsers gives a SASL listener the users from environment variables and JAAS files. The order of precedence
// is that of bitnami/kafka: sasl.jaas.config, Bitnami's JAAS file, Bitnami's variables, and then the JAAS file
// named in KAFKA_OPTS.
func (x *script) configureUsers(on Listener) {
	if file := x.find(bitnamiFiles("kafka_jaas.conf")...); file != "" {
		x.readJAASFile(on, file, file)
	}
	x.addListedUsers(on)
	for _, variable := range []string{"KAFKA_OPTS", "EXTRA_ARGS"} {
		if file := jaasFileIn(x.variables[variable]); file != "" {
			x.readJAASFile(on, file, variable)
			return
		}
	}
}

var jaasOption = regexp.MustCompile(`-Djava\.security\.auth\.login\.config==?["']?(?:file:(?://)?)?([^\s"']+)`)

// jaasFileIn returns the file named by the last -Djava.security.auth.login.config in the JVM options, or "" if
// there is none.
func jaasFileIn(options string) (file string) {
	for _, found := range jaasOption.FindAllStringSubmatch(options, -1) {
		file = found[1]
	}
	return file
}

func (x *script) mechanisms(on Listener) []string {
	text, _ := x.settings.forListener(on.Name, "sasl.enabled.mechanisms")
	return splitList(strings.ToUpper(text))
}

// lacksJAAS reports whether the listener enables the SASL mechanism but has no sasl.jaas.config for that mechanism.
func (x *script) lacksJAAS(on Listener, mechanism string) bool {
	name, text := x.settings.forMechanism(on.Name, mechanism, "sasl.jaas.config")
	return slices.Contains(x.mechanisms(on), mechanism) && (text == "" || isBrokerClientJAAS(name))
}

func (x *script) setJAAS(on Listener, mechanism string, m loginModule, origin string) {
	x.setFor(on, strings.ToLower(mechanism)+".sasl.jaas.config", m.line(), origin)
}

// addListedUsers lets the users in KAFKA_CLIENT_USERS authenticate on the listener with SCRAM and PLAIN.
func (x *script) addListedUsers(on Listener) {
	if slices.Equal(x.mechanisms(on), []string{kafka.OAuthBearer}) || slices.Equal(x.mechanisms(on), []string{kafka.GSSAPI}) {
		return
	}
	users := x.listedUsers(on)
	if len(users) == 0 {
		return
	}
	x.offerPlain(on)
	if slices.ContainsFunc(x.mechanisms(on), func(m string) bool { return m == kafka.ScramSHA256 || m == kafka.ScramSHA512 }) {
		x.container.ScramUsers[on.Name] = users
	}
	if x.lacksJAAS(on, kafka.Plain) {
		m := loginModule{class: modules[kafka.Plain], options: map[string]string{}}
		for user, password := range users {
			m.options["user_"+user] = password
		}
		x.setJAAS(on, kafka.Plain, m, "KAFKA_CLIENT_USERS")
	}
}

// listedUsers pairs the names in KAFKA_CLIENT_USERS with the passwords in KAFKA_CLIENT_PASSWORDS. Unlike
// bitnami/kafka, Holdfast has no default password.
func (x *script) listedUsers(on Listener) Passwords {
	list := func(variable, older string) []string {
		text := x.variable(variable)
		if text == "" {
			text = x.variable(older)
		}
		return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(",; \t\r\n", r) })
	}
	names, passwords := list("KAFKA_CLIENT_USERS", "KAFKA_BROKER_USER"), list("KAFKA_CLIENT_PASSWORDS", "KAFKA_BROKER_PASSWORD")
	if len(names) == 0 && len(passwords) == 1 {
		names = []string{"user"}
	}
	switch {
	case len(x.refused) > 0: // An earlier error may mean that the file with the users or the passwords is missing.
		return nil
	case len(names) != len(passwords):
		x.refuse("KAFKA_CLIENT_PASSWORDS", fmt.Sprintf("it has %s for the %s of KAFKA_CLIENT_USERS; list one for each, "+
			"separated by commas, and without commas, semicolons or blanks in them",
			units.Plural(len(passwords), "password"), units.Plural(len(names), "user")))
		return nil
	case len(names) > usersMax:
		x.refuse("KAFKA_CLIENT_USERS", fmt.Sprintf(
			"%d users, at most %d; create the others with `holdfast user create`", len(names), usersMax))
		return nil
	}
	users := Passwords{}
	between, _ := x.settings.forListener("", "inter.broker.listener.name")
	if strings.EqualFold(between, on.Name) || between == "" && on.Name == "INTERNAL" {
		name, password := x.variable("KAFKA_INTER_BROKER_USER"), x.variable("KAFKA_INTER_BROKER_PASSWORD")
		if name != "" && password != "" {
			users[name] = password
		}
	}
	for i, name := range names {
		users[name] = passwords[i]
	}
	if _, ok := users[strings.TrimPrefix(string(kafka.Anonymous), "User:")]; ok {
		x.refuse("KAFKA_CLIENT_USERS", "ANONYMOUS stands for all clients that have not logged in; choose another name")
	}
	return users
}

// offerPlain adds PLAIN to the listener's default SASL mechanisms, as bitnami/kafka does. It does nothing if the
// mechanisms are configured explicitly, or if the listener has no TLS and a setting forbids PLAIN without TLS.
func (x *script) offerPlain(on Listener) {
	const setting = "sasl.enabled.mechanisms"
	if _, written := x.settings.static[x.keyOf(on, setting)]; written {
		return
	}
	accepted, _ := x.settings.valueFor(on.Name, kafka.Plain, plainWithoutTLSKey) // A value that does not parse counts as false.
	if on.Protocol == "SASL_SSL" || accepted.Bool || !x.hasPlainSetting(on) {
		x.setFor(on, setting, strings.Join(append(x.mechanisms(on), kafka.Plain), ","), "KAFKA_CLIENT_USERS")
	}
}

// hasPlainSetting reports whether sasl.plain.without.encryption is set explicitly for the listener, to either
// value.
func (x *script) hasPlainSetting(on Listener) bool {
	name, _ := x.settings.forMechanism(on.Name, kafka.Plain, plainWithoutTLSKey)
	_, written := x.settings.static[name]
	return written
}

// acceptPlain allows PLAIN on a listener without TLS, with a warning, if a KAFKA_* variable enables that mechanism.
// The clients of such a setup already send their passwords unencrypted. The admin listener is not affected.
func (x *script) acceptPlain(on Listener) {
	key := x.keyOf(on, "sasl.enabled.mechanisms")
	origin := x.origins[key]
	asked := isVariable(origin) && strings.HasPrefix(origin, "KAFKA_") && slices.Contains(x.mechanisms(on), kafka.Plain)
	if !asked || on.Protocol != "SASL_PLAINTEXT" || x.hasPlainSetting(on) {
		return
	}
	x.setFor(on, plainWithoutTLSKey, "true", origin)
	x.warn(key, "without TLS, PLAIN shows the passwords to everybody on the network; use SASL_SSL or SCRAM, or set "+
		spelledAs(origin, plainWithoutTLSKey)+"=true to end this warning")
}

// readJAASFile takes the listener's missing sasl.jaas.config for PLAIN, OAUTHBEARER and GSSAPI from a JAAS file. An
// unusable file is an error if the PLAIN users or the keytab would come from that file, and otherwise only a warning.
func (x *script) readJAASFile(on Listener, file, origin string) {
	needed := x.lacksJAAS(on, kafka.Plain) || x.lacksJAAS(on, kafka.GSSAPI)
	if !needed && !x.lacksJAAS(on, kafka.OAuthBearer) {
		return // The file is not needed for SCRAM, whose login module holds no client credentials.
	}
	fail := x.warn
	if needed {
		fail = x.refuse
	}
	text, err := readText(x.sources, file)
	if err != nil {
		fail(origin, "the JAAS file cannot be read: "+cannotRead(err))
		return
	}
	sections, err := parseJAASFile(text)
	if err != nil {
		fail(origin, fmt.Sprintf("JAAS file %s: %v", clip(file), err))
		return
	}
	section, own := sections[strings.ToLower(on.Name)+".KafkaServer"]
	if !own {
		section = sections["KafkaServer"]
	}
	for _, mechanism := range []string{kafka.Plain, kafka.OAuthBearer, kafka.GSSAPI} {
		if !x.lacksJAAS(on, mechanism) {
			continue
		}
		m, found := moduleFor(section, mechanism)
		switch {
		case slices.ContainsFunc(slices.Collect(maps.Values(m.options)), func(value string) bool { return strings.Contains(value, "${") }):
			fail(origin, "JAAS file "+clip(file)+": properties of Java, ${NAME}, are not filled in; write the value itself")
		case found:
			x.setJAAS(on, mechanism, m, origin)
		case mechanism == kafka.Plain:
			x.warn(origin, "JAAS file "+clip(file)+" has no PlainLoginModule of Kafka's in a section KafkaServer, so it gives listener "+
				on.Name+" no users")
		}
	}
}

// moduleFor merges all of Kafka's standard login modules for the mechanism in a JAAS section. If several modules
// set an option, the first value wins.
func moduleFor(section []loginModule, mechanism string) (joined loginModule, found bool) {
	joined = loginModule{class: modules[mechanism], options: map[string]string{}}
	for _, m := range slices.Backward(section) {
		if m.isFor(mechanism) {
			maps.Copy(joined.options, m.options)
			found = true
		}
	}
	return joined, found
}
