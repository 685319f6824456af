package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Setting is a key and a value, with where it was set.
type Setting struct {
	Key, Value string
	Origin     string // "server.properties:12", "KAFKA_LOG_DIRS", "--set"
}

// Sources are where a broker's settings come from. Flags outrank the
// environment, which outranks the file; whatever nobody sets keeps its default.
type Sources struct {
	Flags []Setting
	Env   []string  // NAME=value, as the process sees it
	File  []Setting // of ParseProperties; a later line outranks an earlier one
	// Hostname is advertised where a listener is open on every interface.
	Hostname string
	// Holds reports whether a broker's files are at exactly that path. Nil: nowhere.
	Holds func(path string) bool
	// ReadFile reads a file that a placeholder or a variable names, up to one byte more than PropertiesMax. Nil: none can be read.
	ReadFile func(path string) ([]byte, error)
	// OnVolume reports whether a directory is, or would be, on something that was mounted into the container. Nil: none is.
	OnVolume func(dir string) bool
}

// Warning is something that the operator should know and that stops nothing.
type Warning struct {
	Key, Origin, Text string
	// NoEffect is the reason in Text if the setting does nothing here. A broker logs all such settings in one line.
	NoEffect string
	// isIgnored marks an ignored variable that is important enough for a log line of its own.
	isIgnored bool
}

// noEffect returns the warning that a setting does nothing here.
func noEffect(key, origin, why string) Warning {
	return Warning{Key: key, Origin: origin, Text: WithoutEffect + why, NoEffect: why}
}

// String is origin, key and text.
func (w Warning) String() string {
	text := w.Key + ": " + w.Text
	if w.Origin != "" {
		text = w.Origin + ": " + text
	}
	return text
}

// Load merges the sources into a broker's settings. The error joins one
// *ValueError for every value that was refused.
func Load(s Sources) (*Broker, []Warning, error) { return load(s, s.Env) }

// load takes settings from the variables in env.
func load(s Sources, env []string) (*Broker, []Warning, error) {
	file, unread := fileInImage(s)
	if unread != nil {
		return nil, nil, errors.Join(unread)
	}
	static, warnings, origins := merge(Sources{File: file, Env: settingsEnv(s, env), Flags: s.Flags})
	remarks := remarksOn(static, origins) // before secrets take the place of their placeholders
	resolved, refused := resolveProviders(static, s)
	if len(refused) > 0 { // the other settings would be judged by the texts of placeholders
		return nil, warnings, joinRefusals(refused, origins)
	}
	warnings = append(warnings, dropUnusable(static, origins)...)
	l := layers{static: static, host: s.Hostname}
	said := mergeRaw(file, FromEnv(env), s.Flags)
	script := runScript(l, origins, s, env, said)
	if warnings = append(warnings, script.warnings...); len(script.refused) > 0 { // the settings would be judged with gaps
		return nil, warnings, joinRefusals(script.refused, origins)
	}
	b, refused := build(l)
	if b != nil {
		refused = b.checkAdmission(origins)
	}
	misread, taken := checkPaths(static, s.Holds)
	refused, warnings = append(refused, misread...), slices.Concat(warnings, taken, l.unusedListenerSettings(origins))
	if len(refused) == 0 {
		b.SuggestOthers = multiBrokerKeys(said)
		b.Container = script.container
		return b, append(warnings, remarks...), nil
	}
	for _, e := range refused {
		e.explain(static[e.Key])
		e.addVariableHints(origins[e.Key])
		if p, ok := resolved[e.Key]; ok {
			p.redact(e)
		}
	}
	return nil, warnings, joinRefusals(refused, origins)
}

// LoadFile is Load for the file alone: the environment only serves its placeholders.
func LoadFile(s Sources) (*Broker, []Warning, error) {
	return load(s, nil)
}

func joinRefusals(refused []*ValueError, origins map[string]string) error {
	errs := make([]error, 0, len(refused))
	for _, e := range refused {
		e.Origin = origins[e.Key]
		errs = append(errs, e)
	}
	return errors.Join(errs...)
}

// merge lays the sources over each other and sorts out what is not known.
func merge(s Sources) (static map[string]string, warnings []Warning, origins map[string]string) {
	static, origins = map[string]string{}, map[string]string{}
	warned := map[string]bool{}
	for _, source := range slices.Concat([][]Setting{s.File}, fromEnv(s.Env), [][]Setting{s.Flags}) {
		clearSynonyms(static, source)
		lost := outranked(source)
		for _, set := range source {
			c := Classify(set)
			if by, ok := lost[set.Key]; ok {
				c.Warning, c.noEffect = outrankedText(by), ""
			}
			if c.Warning != "" && !warned[set.Key] {
				warned[set.Key] = true
				warnings = append(warnings, Warning{Key: set.Key, Origin: set.Origin, Text: c.Warning, NoEffect: c.noEffect})
			}
			if c.Fate == Accepted || (c.Fate == Ignored && c.Known) || isListenerLimitKey(set.Key) {
				static[set.Key], origins[set.Key] = set.Value, set.Origin
			}
		}
	}
	return static, warnings, origins
}

// Fate is what becomes of a setting.
type Fate uint8

// The fates.
const (
	Accepted Fate = iota
	Ignored       // known, and without effect
	Unknown
)

// String is the fate's word.
func (f Fate) String() string { return [...]string{"accepted", "ignored", "unknown"}[f%3] }

// Classified is what is known of a setting by its name.
type Classified struct {
	Fate      Fate
	Known     bool // it has a row of its own, so that its value is checked
	Sensitive bool
	Warning   string // empty for accepted ones
	Nearest   string // of an unknown one; may be empty
	noEffect  string // see Warning.NoEffect
}

// WithoutEffect begins the warnings of settings that are known and do nothing here.
const WithoutEffect = "has no effect: "

// removed are settings of old files that said where a broker listens, with what says it now.
var removed = map[string]string{
	"host.name": "listeners", "port": "listeners",
	"advertised.host.name": "advertised.listeners", "advertised.port": "advertised.listeners",
}

// soundsSecret reports whether the name of a setting that has no row says that its value is
// nobody's business.
func soundsSecret(name string) bool {
	return slices.ContainsFunc([]string{"pass", "secret", "key", "token", "credential", "jaas"}, func(word string) bool {
		return strings.Contains(strings.ToLower(name), word)
	})
}

// rowOf finds the row of a setting, also where it is set for one listener or mechanism.
func rowOf(name string) (k Key, ok bool) {
	if k, ok = brokerIndex.find(name); ok {
		return k, true
	}
	if _, k, ok = parseListenerKey(name); ok {
		return k, true
	}
	return mechanismKey(name)
}

// Classify tells what becomes of a broker setting. It does not check the value.
func Classify(s Setting) Classified {
	if isProviderKey(s.Key) {
		return Classified{Sensitive: !strings.HasSuffix(s.Key, ".class")}
	}
	if _, k, ok := storeRow(s.Key); ok {
		return Classified{Sensitive: k.Sensitive}
	}
	if strings.HasPrefix(s.Key, LinkPrefix) {
		return Classified{Sensitive: !strings.HasSuffix(s.Key, "."+LinkServers)}
	}
	if why := whyNoRegistry(s); why != "" {
		return Classified{Fate: Ignored, Sensitive: true, Warning: why}
	}
	if k, ok := rowOf(s.Key); ok {
		if isBrokerClientJAAS(s.Key) {
			k.Ignored = "name the mechanism: listener.name.LISTENER.plain.sasl.jaas.config"
		}
		if why := k.capNotice(s.Value); why != "" {
			return Classified{Fate: Ignored, Known: true, Sensitive: k.Sensitive, Warning: why} // only the excess is ignored
		}
		if k.Ignored == "" {
			return Classified{Known: true, Sensitive: k.Sensitive}
		}
		return Classified{Fate: Ignored, Known: true, Sensitive: k.Sensitive, Warning: WithoutEffect + k.Ignored, noEffect: k.Ignored}
	}
	for _, f := range families {
		if strings.HasPrefix(s.Key, f.prefix) {
			return Classified{Fate: Ignored, Sensitive: f.sensitive || soundsSecret(s.Key), Warning: WithoutEffect + f.ignored,
				noEffect: f.ignored}
		}
	}
	c := Classified{Fate: Unknown, Sensitive: true, Warning: "unknown setting, ignored"}
	if cause, called := topicKeyHint(s.Key); cause != "" {
		c.Nearest, c.Warning = called, cause+"; ignored"
	} else if now, ok := removed[s.Key]; ok {
		c.Nearest = now
		c.Warning += fmt.Sprintf("; Kafka 3 removed it; use %s=PLAINTEXT://HOST:PORT instead", now)
	} else if near, hint := brokerIndex.suggest(s.Key); near != "" {
		c.Nearest = near
		c.Warning += hint
	}
	return c
}
