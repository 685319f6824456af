package connect

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/security/client"
)

const (
	brokersKey = "bootstrap.servers"
	// oldBrokersKey is librdkafka's other name for brokersKey. Java ignores it, so it counts only if brokersKey is absent.
	oldBrokersKey = "metadata.broker.list"
)

// fileFlag is the value of -F. It notes a second file, which replaces the first one and its brokers.
type fileFlag struct{ app *App }

func (f fileFlag) String() string { return f.app.file }
func (f fileFlag) Type() string   { return "string" }

func (f fileFlag) Set(name string) error {
	f.app.hasTwoFiles = f.app.hasTwoFiles || f.app.file != "" && f.app.file != name
	f.app.file = name
	return nil
}

// clientFile is the content of a file of client properties. The file may be shared with other applications, so it may
// have properties that have no effect here.
type clientFile struct {
	options []string         // options are the properties that have an effect, as KEY=VALUE.
	unread  []config.Setting // unread are the other properties.
	remarks []string         // remarks are warnings about values that may not mean what their author intended.
	// doubt says why the file may be meant to name a cluster, but does not do so clearly. It is empty if there is no doubt.
	doubt string
}

// PropertiesIn returns the effective properties of a client file as KEY=VALUE options, and reports the others. Unless a
// flag has named the brokers (`hasBrokers`), it refuses a file whose brokers were not understood.
func (a *App) PropertiesIn(name string, hasBrokers bool) ([]string, error) {
	return a.propertiesIn(name, hasBrokers, "-b")
}

// propertiesIn is PropertiesIn for the cluster whose brokers `flag` names.
func (a *App) propertiesIn(name string, hasBrokers bool, flag string) ([]string, error) {
	data, err := a.Streams.ReadText(name, config.PropertiesMax)
	if err != nil {
		return nil, fmt.Errorf("read the client properties: %w", err)
	}
	file, err := parseClientFile(data, config.Sources{Env: a.Streams.Env, ReadFile: command.ReadProvided})
	for _, remark := range file.remarks {
		a.Talk("warning: %s %s", name, remark)
	}
	if err != nil {
		return nil, fmt.Errorf("read the client properties in %s: %w", name, err)
	}
	var unread []string
	for _, s := range file.unread {
		unread = append(unread, UnknownPropertyName(s))
	}
	if len(unread) > 0 {
		a.Talk("%s: properties with no effect here: %s", name, strings.Join(unread, ", "))
	}
	if file.doubt != "" && !hasBrokers { // The command would otherwise go to the cluster of a profile or a variable.
		return nil, &failure.Failure{Code: command.ExitUsage, Err: fmt.Errorf("cannot tell which cluster %s means: %s", name, file.doubt),
			Fix: fmt.Sprintf("Give the file one line %s=HOST:PORT, or add %s HOST:PORT. Nothing was changed.", brokersKey, flag)}
	}
	if len(unread)+len(file.options) == 0 {
		a.Talk("warning: %s has no client properties; expected lines such as bootstrap.servers=HOST:PORT", name)
	}
	return file.options, nil
}

// parseClientFile parses Java properties or a JSON object. Config providers get their values from `providers`. Neither an
// error nor a remark repeats a value, because a password can end up in any value of a malformed file.
func parseClientFile(data []byte, providers config.Sources) (file clientFile, err error) {
	parse := config.ParseProperties
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		parse = parseJSONProperties
	}
	settings, err := parse(data)
	if err != nil {
		return file, err
	}
	hasBrokers := slices.ContainsFunc(settings, func(s config.Setting) bool { return s.Key == brokersKey })
	for i := range settings {
		s := &settings[i]
		if s.Key == oldBrokersKey && !hasBrokers {
			s.Key = brokersKey
		}
		if why := s.Remark(); why != "" && hasEffect(s.Key) {
			file.remarks = append(file.remarks, fmt.Sprintf("%s: %s: %s", s.Origin, s.Key, why))
		}
	}
	providers.File = settings
	settings, err = config.ResolveClient(providers, hasEffect)
	if err != nil {
		return file, err
	}
	file.doubt = doubtAboutBrokers(settings)
	for _, s := range settings {
		value := strings.TrimSpace(s.Value)
		if hasEffect(s.Key) {
			if err := checkProperty(s.Key, value); err != nil {
				return file, failure.Usagef("%s: %s: %v", s.Origin, s.Key, err)
			}
			file.options = append(file.options, s.Key+"="+value)
		} else if !strings.HasPrefix(s.Key, "config.providers") {
			file.unread = append(file.unread, s)
		}
	}
	return file, nil
}

func findOption(key string) (clientOption, bool) {
	i := slices.IndexFunc(clientOptions, func(o clientOption) bool { return o.name == key })
	if i < 0 {
		return clientOption{}, false
	}
	return clientOptions[i], true
}

func hasEffect(key string) bool {
	_, isDescribed := findDescribed(key)
	_, isOption := findOption(key)
	return isDescribed || isOption
}

// checkProperty validates one value by itself.
func checkProperty(key, value string) error {
	if _, ok := client.Find(key); ok {
		_, err := client.Settings{}.With(key, value)
		return err
	}
	if o, ok := findOption(key); ok {
		return o.apply(&ops.ClientConfig{}, value)
	}
	return nil
}

// brokersIn returns the brokers that KEY=VALUE options name, or nil if they name none.
func brokersIn(options []string) (brokers []string) {
	for _, o := range options {
		if list, ok := strings.CutPrefix(o, brokersKey+"="); ok {
			brokers = strings.Split(list, ",")
		}
	}
	return brokers
}

var (
	nonLetters = regexp.MustCompile(`[^a-z]`)
	// brokersName matches the letters of keys such as spring.kafka.bootstrap-servers and KAFKA_BROKERS, but not those of
	// broker.address.family.
	brokersName = regexp.MustCompile(`bootstrap(server|broker|url)|brokerlist|(bootstrap|brokers?|servers)$|^host$`)
	// brokerAddress matches HOST:PORT as a word of a value. The address in an HTTP URL is no word by itself.
	brokerAddress = regexp.MustCompile(`(?i)(^|[\s,;="'\[])((plaintext|ssl|sasl_\w+|kafka)://)?` +
		`([\w.-]*[a-z.][\w.-]*|\[[0-9a-f:]+\]):\d{2,5}($|[\s,;"'\]])`)
	// bareAddress matches a line that begins with HOST:PORT. The parser reads batch.size=16384 alike, so the host must be
	// an IP address or localhost, or else the port must be one of Kafka's usual ones.
	bareAddress = regexp.MustCompile(`^(\d+(\.\d+){3}|localhost):\d|^[\w.-]+:\d?909\d\b`)
	// brokerEntry matches one entry of a list of brokers. It is lenient, because addressOf checks the protocol and the port.
	brokerEntry  = regexp.MustCompile(`^(\w+://)?([\pL\d_.:%-]+|\[\w*:\w*:[\w:.%]*\](:\d+)?)$`)
	propertyName = regexp.MustCompile(`^[a-z]+([_-][a-z]+)*(\.[a-z]+([_-][a-z]+)*)+$`)
)

// doubtAboutBrokers returns clientFile.doubt. As in Java, a later list of brokers replaces an earlier one, unless a heading of
// an INI or YAML file stands between them.
func doubtAboutBrokers(settings []config.Setting) string {
	var list *config.Setting
	afterHeading := false
	for _, s := range settings {
		if s.Key != brokersKey {
			afterHeading = afterHeading || !hasEffect(s.Key) && (s.Value == "" || strings.HasPrefix(s.Key, "["))
			continue
		}
		if list != nil && afterHeading && strings.TrimSpace(list.Value) != strings.TrimSpace(s.Value) {
			return fmt.Sprintf("%s and %s name different brokers, in different sections", list.Origin, s.Origin)
		}
		list, afterHeading = &s, false
	}
	if list != nil {
		entries := strings.Fields(strings.ReplaceAll(list.Value, ",", " "))
		if len(entries) == 0 {
			return fmt.Sprintf("%s: %s has no value on that line", list.Origin, brokersKey)
		}
		if slices.ContainsFunc(entries, func(entry string) bool { return !brokerEntry.MatchString(entry) }) {
			return fmt.Sprintf("%s: %s takes only HOST:PORT and commas, without quotes, brackets, variables or comments",
				list.Origin, brokersKey)
		}
		return ""
	}
	if i := slices.IndexFunc(settings, func(s config.Setting) bool { return strings.HasPrefix(s.Key, "{") }); i >= 0 {
		return settings[i].Origin + " begins a JSON object, but other text stands before it"
	}
	if i := slices.IndexFunc(settings, looksLikeBrokers); i >= 0 {
		return fmt.Sprintf("%s looks like a list of brokers, but its key is not exactly %s", settings[i].Origin, brokersKey)
	}
	if !slices.ContainsFunc(settings, func(s config.Setting) bool { return hasEffect(s.Key) }) {
		return "it has no property that has an effect here"
	}
	return ""
}

// looksLikeBrokers reports whether a property may be meant as a list of brokers. The key of that list can also be inside a
// value: in nested JSON, or if the line before ends with a backslash. A line with only HOST:PORT is parsed as a key and a value.
func looksLikeBrokers(s config.Setting) bool {
	letters := func(text string) string { return nonLetters.ReplaceAllString(strings.ToLower(text), "") }
	switch {
	case strings.Contains(letters(s.Value), "bootstrapservers"), strings.Contains(s.Value, oldBrokersKey):
		return true
	case hasEffect(s.Key) || isSecurityOption(s.Key):
		return false
	}
	return brokersName.MatchString(letters(s.Key)) || brokerAddress.MatchString(s.Value) || bareAddress.MatchString(s.Key+":"+s.Value)
}

// UnknownPropertyName names a property that has no effect, for a message. A password on a line of its own is parsed as a
// key, so a property from a file is named by its line number unless it has a value and a key in Kafka's style.
func UnknownPropertyName(s config.Setting) string {
	if s.Origin == "" || s.Value != "" && propertyName.MatchString(s.Key) {
		return s.Key
	}
	return s.Origin
}
