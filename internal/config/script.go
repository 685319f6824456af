package config

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// script emulates the startup scripts of the images apache/kafka, confluentinc/cp-kafka and bitnami/kafka, which
// derive settings from environment variables and mounted files. It mostly fills in missing settings, and leaves
// explicitly configured values alone. The exceptions are in deriveClusterID, deriveListeners and
// configureClientAuth.
type script struct {
	settings  layers // settings.static is modified in place.
	origins   map[string]string
	sources   Sources
	variables map[string]string
	used      map[string]bool // the environment variables that have been read

	container Container
	warnings  []Warning
	refused   []*ValueError
}

// Container holds configuration from a container's environment variables that no broker setting can express. It is
// filled only in the Broker that Load returns.
type Container struct {
	// ScramUsers holds, by listener name, the users who can authenticate with SCRAM although the cluster metadata
	// does not store their credentials.
	ScramUsers map[string]Passwords
	// SecondAddresses holds, by listener name, an additional address that the broker binds if the port is free.
	SecondAddresses map[string]Endpoint

	// Compat is true in the compat image, which runs setups written for Kafka's images. The fields below are set
	// only in that image.
	Compat bool
	// Topics lists the topics to create at startup if they do not exist.
	Topics []StartupTopic
	// Secret is the shared broker secret, in the format of broker.secret.file. It is empty unless an environment
	// variable supplies the secret.
	Secret string
	// BrokersOnly lists the listeners in controller.listener.names, which accept other brokers but no clients.
	BrokersOnly []Listener
}

// scriptVariable matches the environment variables that the startup scripts of Kafka's images interpret, and that
// do not map to a setting by name.
var scriptVariable = regexp.MustCompile(`^KAFKA_(SSL_(KEY|TRUST)STORE_FILENAME|SSL_(KEY|KEYSTORE|TRUSTSTORE)_CREDENTIALS|` +
	`TLS_TYPE|TLS_TRUSTSTORE_FILE|TLS_(.+_)?CLIENT_AUTH|CLIENT_LISTENER_NAME|ENABLE_KRAFT|.+_COMMAND|` +
	`(CERTIFICATE_PASSWORD|CLIENT_(USERS|PASSWORDS)|(BROKER|INTER_BROKER|CONTROLLER)_(USER|PASSWORD))(_FILE)?)$`)

// runScript adds to the merged settings in `l` the settings that the startup scripts of Kafka's images would derive
// from the environment `env`.
func runScript(l layers, origins map[string]string, s Sources, env []string, w rawSettings) *script {
	x := &script{settings: l, origins: origins, sources: s, variables: map[string]string{}, used: map[string]bool{},
		container: Container{ScramUsers: map[string]Passwords{}, SecondAddresses: map[string]Endpoint{}}}
	for _, line := range env {
		name, value, _ := strings.Cut(line, "=")
		x.variables[name] = value
	}
	x.deriveClusterID()
	x.chooseDirectory()
	if isCompat(s.File) {
		x.runCompat(w)
	}
	x.deriveListeners()
	for _, on := range l.declaredListeners() {
		if on.Protocol == "SSL" || on.Protocol == "SASL_SSL" {
			x.configureTLS(on)
		}
		if on.Login() {
			x.configureUsers(on)
			x.acceptPlain(on)
		}
	}
	x.warnUnused()
	x.warnBackslashes()
	return x
}

// variable returns the value of the environment variable `name`, or the content of the file named by NAME_FILE
// where that form is supported. It marks both variables as used.
func (x *script) variable(name string) string {
	x.used[name], x.used[name+"_FILE"] = true, true
	file := x.variables[name+"_FILE"]
	if file == "" || !scriptVariable.MatchString(name+"_FILE") {
		return x.variables[name]
	}
	text, err := readText(x.sources, file)
	if err != nil {
		x.refuse(name+"_FILE", cannotRead(err))
	}
	return text
}

// readText reads a file and strips trailing line breaks, as a shell's command substitution does.
func readText(s Sources, file string) (string, error) {
	if s.ReadFile == nil {
		return "", &fs.PathError{Op: "open", Path: file, Err: fs.ErrNotExist}
	}
	data, err := s.ReadFile(file)
	if len(data) > PropertiesMax {
		return "", fmt.Errorf("%s is larger than %d bytes", clip(file), PropertiesMax)
	}
	return strings.TrimRight(string(data), "\r\n"), err
}

func cannotRead(err error) string {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Sprintf("%v; let the broker's user read it, in the image that is user %d, in the compat image %d", err, ImageUser,
			CompatUser)
	}
	return fmt.Sprintf("%v; mount the file there, or correct its name", err)
}

// find returns the first of the files that exists, even if that file is unreadable. It returns "" if none exists.
func (x *script) find(files ...string) string {
	for _, file := range files {
		if _, err := readText(x.sources, file); !errors.Is(err, fs.ErrNotExist) {
			return file
		}
	}
	return ""
}

func (x *script) set(key, value, origin string) {
	x.settings.static[key], x.origins[key] = value, origin
}

// setFor sets a per-listener override for the listener `on`, so that other listeners are unaffected.
func (x *script) setFor(on Listener, setting, value, origin string) {
	x.set(listenerPrefix+strings.ToLower(on.Name)+"."+setting, value, origin)
}

// has reports whether a setting has a non-empty value for the listener `on`.
func (x *script) has(on Listener, setting string) bool {
	text, _ := x.settings.forListener(on.Name, setting)
	return text != ""
}

// outranksFiles reports whether the key was set by an environment variable or a flag, both of which take precedence
// over files.
func (x *script) outranksFiles(key string) bool {
	return isVariable(x.origins[key]) || strings.HasPrefix(x.origins[key], "--")
}

// refuse records an error for the key. Like warn, it keeps only the first message per key, because several
// listeners may hit the same problem.
func (x *script) refuse(key, cause string) {
	if !slices.ContainsFunc(x.refused, func(e *ValueError) bool { return e.Key == key }) {
		x.refused = append(x.refused, &ValueError{Key: key, Cause: cause})
	}
}

func (x *script) warn(key, text string) { x.addWarning(Warning{Key: key, Text: text}) }

// warnIgnored warns about an ignored variable that is important enough for a log line of its own.
func (x *script) warnIgnored(key, why string) {
	x.addWarning(Warning{Key: key, Text: why + ignoredSuffix, isIgnored: true})
}

// addWarning adds the warning, unless its key has one already.
func (x *script) addWarning(w Warning) {
	if !slices.ContainsFunc(x.warnings, func(other Warning) bool { return other.Key == w.Key }) {
		w.Origin = x.origins[w.Key]
		x.warnings = append(x.warnings, w)
	}
}

// deriveClusterID hashes a cluster id such as "my-cluster" from an environment variable into a UUID, because Kafka
// accepts any string there. The id is stored in data directories and compared at every start, so the derivation
// must never change.
func (x *script) deriveClusterID() {
	const key = "cluster.id"
	name := strings.TrimSpace(x.settings.static[key])
	if id, err := kafka.ParseUUID(name); name == "" || err == nil && !id.IsZero() {
		return
	}
	if origin := x.origins[key]; origin == "CLUSTER_ID" || isVariable(origin) {
		sum := sha256.Sum256([]byte(name))
		id := kafka.UUID(sum[:len(kafka.UUID{})]).String()
		x.set(key, id, origin)
		x.warn(key, "it is not a UUID; clients are told "+id+", which is made of it")
	}
}

// ignoredSuffix ends the warning about an ignored variable or setting.
const ignoredSuffix = "; ignored"

// warnUnused adds a warning for each startup script variable that is set but was never read.
func (x *script) warnUnused() {
	for _, name := range slices.Sorted(maps.Keys(x.variables)) {
		if x.used[name] || x.variables[name] == "" || !scriptVariable.MatchString(name) {
			continue
		}
		why := ""
		switch {
		case strings.HasSuffix(name, "_COMMAND"):
			x.warnIgnored(name, "no command is run here; set "+strings.TrimSuffix(name, "_COMMAND")+" to its result")
		case strings.HasPrefix(name, "KAFKA_CLIENT_USERS"):
			x.warnIgnored(name, "nobody has to log in, because no listener has the protocol SASL_PLAINTEXT or SASL_SSL with PLAIN or SCRAM")
		case name == "KAFKA_ENABLE_KRAFT" || name == "KAFKA_CLIENT_LISTENER_NAME":
			why = noJVM
		case strings.HasPrefix(name, "KAFKA_CONTROLLER_") || strings.HasPrefix(name, "KAFKA_INTER_BROKER_"):
			why = ownSecret
		}
		x.addWarning(noEffect(name, "", cmp.Or(why, "no listener needs it")))
	}
}

// warnBackslashes adds a warning for each variable that contains a double backslash. Kafka's images read a double
// backslash as a single one, and Holdfast does not.
func (x *script) warnBackslashes() {
	for _, key := range slices.Sorted(maps.Keys(x.origins)) {
		if name := x.origins[key]; strings.HasPrefix(name, "KAFKA_") && strings.Contains(x.variables[name], `\\`) &&
			!scriptVariable.MatchString(name) {
			x.warn(key, "two backslashes stay two here; if they stand for one, as in Kafka's images, write one")
		}
	}
}

var (
	continuation = regexp.MustCompile(`\\\r?\n[ \t]*`)
	// blankEscape matches an escaped line break. A backslash before a space counts too, because YAML folds line
	// breaks into spaces.
	blankEscape = regexp.MustCompile(`\\(\s|[nr]|$)`)
	pemBreak    = regexp.MustCompile(`\s*(\\(\s|[nr]|$)\s*)+`)
)

// unescaped resolves escaped line breaks in an environment variable's value, as Kafka does after its images write
// the value into a properties file. Escapes are resolved only where a backslash can have no other meaning, so
// passwords and patterns stay unchanged.
func unescaped(key, value string) string {
	if !strings.Contains(value, `\`) || slices.Contains(pathKeys, key) {
		return value
	}
	k, known := rowOf(key)
	switch {
	case !known:
		return value
	case k.Type == Password && strings.Contains(value, "-----BEGIN "):
		return pemBreak.ReplaceAllString(value, "\n")
	case k.Type == Password && k.Name != "sasl.jaas.config":
		return value
	case k.Type == List && !strings.HasPrefix(k.Name, "sasl.oauthbearer."):
		return blankEscape.ReplaceAllString(continuation.ReplaceAllString(value, ""), " ")
	}
	return continuation.ReplaceAllString(value, "")
}

// suggested matches the "NAME=" of a setting that an error message suggests.
var suggested = regexp.MustCompile(`\b([a-z][a-z.]+)=`)

// addVariableHints appends to the error the environment variable names of the settings that the error suggests. It
// does so only if the rejected setting came from an environment variable.
func (e *ValueError) addVariableHints(origin string) {
	// A backquote marks a suggested command, and commands take setting keys rather than variables.
	if !isVariable(origin) || strings.Contains(e.Cause, "`") {
		return
	}
	for _, m := range suggested.FindAllStringSubmatch(e.Cause, -1) {
		if _, known := brokerIndex.find(m[1]); known && m[1] != e.Key {
			e.Cause += "; the variable for " + m[1] + " is " + spelledAs(origin, m[1])
		}
	}
}
