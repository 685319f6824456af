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

// The images apache/kafka, confluentinc/cp-kafka and bitnami/kafka begin with a script that makes settings of
// variables and mounted files. A script here does the same, and only fills gaps: a setting that somebody has
// written keeps its value.
type script struct {
	settings  layers // static is changed in place
	origins   map[string]string
	sources   Sources
	variables map[string]string
	used      map[string]bool // variables that were asked for

	made     Container
	warnings []Warning
	refused  []*ValueError
}

// Container is what the variables of a container say beyond settings. Only the Broker of Load has it.
type Container struct {
	// ScramUsers can log in with SCRAM although the cluster does not store them, by listener.
	ScramUsers map[string]Passwords
	// SecondAddresses are opened as well, if they are free, by listener.
	SecondAddresses map[string]Endpoint

	// Compat: this is the compat image. Only that has the rest.
	Compat bool
	// Topics are created at the start, where they are missing.
	Topics []FirstTopic
	// Secret is what brokers share, as the text of its file would be; empty: a file has it.
	Secret string
	// BrokersOnly are the listeners of Kafka's controller. No client gets in there.
	BrokersOnly []Listener
}

// scriptVariable matches the variables of those scripts that are no settings by their names.
var scriptVariable = regexp.MustCompile(`^KAFKA_(SSL_(KEY|TRUST)STORE_FILENAME|SSL_(KEY|KEYSTORE|TRUSTSTORE)_CREDENTIALS|` +
	`TLS_TYPE|TLS_TRUSTSTORE_FILE|TLS_(.+_)?CLIENT_AUTH|CLIENT_LISTENER_NAME|ENABLE_KRAFT|.+_COMMAND|` +
	`(CERTIFICATE_PASSWORD|CLIENT_(USERS|PASSWORDS)|(BROKER|INTER_BROKER|CONTROLLER)_(USER|PASSWORD))(_FILE)?)$`)

// runScript completes the merged settings by the variables in env.
func runScript(l layers, origins map[string]string, s Sources, env []string, w written) *script {
	x := &script{settings: l, origins: origins, sources: s, variables: map[string]string{}, used: map[string]bool{},
		made: Container{ScramUsers: map[string]Passwords{}, SecondAddresses: map[string]Endpoint{}}}
	for _, line := range env {
		name, value, _ := strings.Cut(line, "=")
		x.variables[name] = value
	}
	x.nameCluster()
	x.chooseDirectory()
	if isCompat(s.File) {
		x.runCompat(w)
	}
	x.deriveListeners()
	for _, on := range l.doors() {
		if on.Protocol == "SSL" || on.Protocol == "SASL_SSL" {
			x.encrypt(on)
		}
		if on.Login() {
			x.admitUsers(on)
			x.acceptPlain(on)
		}
	}
	x.sayUnused()
	x.sayBackslashes()
	return x
}

// variable is the value of one, or the content of the file that NAME_FILE names.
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

// readText reads a file as a shell does: without its last line breaks.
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

// find returns the first of the files that is there, be it readable or not; empty: none.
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

// setFor sets something for one listener, so that no other one changes.
func (x *script) setFor(on Listener, setting, value, origin string) {
	x.set(listenerPrefix+strings.ToLower(on.Name)+"."+setting, value, origin)
}

// has reports whether a setting has a value for the listener.
func (x *script) has(on Listener, setting string) bool {
	text, _ := x.settings.forListener(on.Name, setting)
	return text != ""
}

// outranksFiles reports whether a variable or a flag has set the key.
func (x *script) outranksFiles(key string) bool {
	return isVariable(x.origins[key]) || strings.HasPrefix(x.origins[key], "--")
}

// refuse and warn speak once of a key, however many listeners have the same trouble.
func (x *script) refuse(key, cause string) {
	if !slices.ContainsFunc(x.refused, func(e *ValueError) bool { return e.Key == key }) {
		x.refused = append(x.refused, &ValueError{Key: key, Cause: cause})
	}
}

func (x *script) warn(key, text string) {
	if !slices.ContainsFunc(x.warnings, func(w Warning) bool { return w.Key == key }) {
		x.warnings = append(x.warnings, Warning{Key: key, Origin: x.origins[key], Text: text})
	}
}

// nameCluster makes an id of a name such as my-cluster, which Kafka takes as it is. The id is stored in data
// directories and compared at each start, so the way to it must never change.
func (x *script) nameCluster() {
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

// passedOver ends the warning of a variable without effect that deserves a line of its own in the log.
const passedOver = "; ignored"

// sayUnused names the variables of the scripts that nothing has asked for.
func (x *script) sayUnused() {
	for _, name := range slices.Sorted(maps.Keys(x.variables)) {
		if x.used[name] || x.variables[name] == "" || !scriptVariable.MatchString(name) {
			continue
		}
		why := ""
		switch {
		case strings.HasSuffix(name, "_COMMAND"):
			x.warn(name, "no command is run here; set "+strings.TrimSuffix(name, "_COMMAND")+" to its result"+passedOver)
		case strings.HasPrefix(name, "KAFKA_CLIENT_USERS"):
			x.warn(name, "nobody has to log in, because no listener has the protocol SASL_PLAINTEXT or SASL_SSL with PLAIN or SCRAM"+
				passedOver)
		case name == "KAFKA_ENABLE_KRAFT" || name == "KAFKA_CLIENT_LISTENER_NAME":
			why = noJVM
		case strings.HasPrefix(name, "KAFKA_CONTROLLER_") || strings.HasPrefix(name, "KAFKA_INTER_BROKER_"):
			why = ownSecret
		}
		x.warn(name, WithoutEffect+cmp.Or(why, "no listener needs it"))
	}
}

// sayBackslashes names the variables that Kafka's images read otherwise: there, two backslashes are one.
func (x *script) sayBackslashes() {
	for _, key := range slices.Sorted(maps.Keys(x.origins)) {
		if name := x.origins[key]; strings.HasPrefix(name, "KAFKA_") && strings.Contains(x.variables[name], `\\`) &&
			!scriptVariable.MatchString(name) {
			x.warn(key, "two backslashes stay two here; if they stand for one, as in Kafka's images, write one")
		}
	}
}

var (
	continuation = regexp.MustCompile(`\\\r?\n[ \t]*`)
	// YAML folds the line break behind a backslash into a blank.
	blankEscape = regexp.MustCompile(`\\(\s|[nr]|$)`)
	pemBreak    = regexp.MustCompile(`\s*(\\(\s|[nr]|$)\s*)+`)
)

// unescaped is a variable's value as Kafka would read it: its images write the value into a properties file.
// That is done only where a backslash can mean nothing else, so that a password or a pattern stays as it is.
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

// suggested finds NAME= in the text of a refusal.
var suggested = regexp.MustCompile(`\b([a-z][a-z.]+)=`)

// spellVariables adds how the settings that a refusal suggests are written as variables, if the refused one is one.
func (e *ValueError) spellVariables(origin string) {
	if !isVariable(origin) || strings.Contains(e.Cause, "`") { // a command takes settings by their names
		return
	}
	for _, m := range suggested.FindAllStringSubmatch(e.Cause, -1) {
		if _, known := brokerIndex.find(m[1]); known && m[1] != e.Key {
			e.Cause += "; the variable for " + m[1] + " is " + spelledAs(origin, m[1])
		}
	}
}
