package config

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// providersKey is the setting that lists the config providers (KIP-421). Each provider is configured under this
// prefix, for example config.providers.NAME.class and config.providers.NAME.param.allowed.paths.
const providersKey = "config.providers"

// These are the class names of Apache Kafka's config providers.
const (
	providerPackage   = "org.apache.kafka.common.config.provider."
	fileProvider      = providerPackage + "FileConfigProvider"      // ${NAME:PATH:KEY} reads a key of a properties file.
	directoryProvider = providerPackage + "DirectoryConfigProvider" // ${NAME:PATH:FILE} reads a whole file.
	envProvider       = providerPackage + "EnvVarConfigProvider"    // ${NAME:VARIABLE} reads an environment variable.
)

// placeholder matches ${PROVIDER:KEY} and ${PROVIDER:PATH:KEY}.
var placeholder = regexp.MustCompile(`\$\{([^}:]*):(?:([^}:]*):)?([^}]*)\}`)

// providers replaces config provider placeholders with values from files and environment variables. It is applied
// only to static configuration, because a value received over the network could make the broker read any file.
type providers struct {
	settings map[string]string
	env      []string
	read     func(path string) ([]byte, error)
}

// resolvedSetting records the original text of a setting whose placeholders were replaced, so that errors can hide
// the substituted values.
type resolvedSetting struct {
	written string
	parts   []string // the values that replaced the placeholders
}

func isProviderKey(key string) bool { return strings.HasPrefix(key, providersKey+".") }

// resolveProviders replaces the placeholders in `static` in place. It returns the affected settings by key, and an
// error for each setting that cannot be resolved.
func resolveProviders(static map[string]string, s Sources) (map[string]resolvedSetting, []*ValueError) {
	p := providers{settings: static, env: s.Env, read: s.ReadFile}
	if refused := p.check(); refused != nil {
		return nil, refused
	}
	done := map[string]resolvedSetting{}
	var refused []*ValueError
	for _, key := range slices.Sorted(maps.Keys(static)) {
		written := static[key]
		if !placeholder.MatchString(written) || isProviderKey(key) || isNeverRead(key) {
			continue
		}
		text, parts, err := p.resolve(written)
		if err != nil {
			refused = append(refused, &ValueError{Key: key, Cause: err.Error()})
			continue
		}
		static[key], done[key] = text, resolvedSetting{written: written, parts: parts}
	}
	return done, refused
}

// isNeverRead reports whether `key` is a password or SASL string setting that has no effect. Placeholders in such a
// setting are left unresolved, so that no secret is fetched only to appear in DescribeConfigs.
func isNeverRead(key string) bool {
	k, _ := rowOf(key)
	return isBrokerClientJAAS(key) || k.Ignored != "" && (k.Type == Password || k.Type == String && strings.HasPrefix(k.Name, "sasl."))
}

// ResolveClient returns the client properties in s.File, with placeholders replaced in the keys that `wanted`
// selects. Nothing is replaced unless the properties set config.providers. Only s.File, s.Env and s.ReadFile are
// used.
func ResolveClient(s Sources, wanted func(key string) bool) ([]Setting, error) {
	p := providers{settings: map[string]string{}, env: s.Env, read: s.ReadFile}
	for _, set := range s.File {
		p.settings[set.Key] = set.Value
	}
	list := slices.Clone(s.File)
	if len(p.names()) == 0 {
		return list, nil
	}
	for i, set := range list {
		if !wanted(set.Key) {
			continue
		}
		var err error
		if list[i].Value, _, err = p.resolve(set.Value); err != nil {
			return nil, &ValueError{Key: set.Key, Origin: set.Origin, Cause: err.Error()}
		}
	}
	return list, nil
}

func (p providers) names() []string { return splitList(p.settings[providersKey]) }

func (p providers) setting(name, rest string) (key, text string) {
	key = providersKey + "." + name + "." + rest
	return key, strings.TrimSpace(p.settings[key])
}

var errOtherProvider = fmt.Errorf("classes of Java cannot be loaded; only FileConfigProvider, DirectoryConfigProvider and "+
	"EnvVarConfigProvider of %s are supported", strings.TrimSuffix(providerPackage, "."))

// check returns an error for each configured provider whose class Holdfast does not implement.
func (p providers) check() (refused []*ValueError) {
	for _, name := range p.names() {
		key, class := p.setting(name, "class")
		if !slices.Contains([]string{"", fileProvider, directoryProvider, envProvider}, class) {
			refused = append(refused, &ValueError{Key: key, Value: clip(class), Cause: errOtherProvider.Error()})
		}
	}
	return refused
}

// resolve replaces the placeholders in one value, and also returns the substituted parts. Substituted text is not
// scanned for further placeholders.
func (p providers) resolve(written string) (text string, parts []string, err error) {
	text = placeholder.ReplaceAllStringFunc(written, func(found string) string {
		m := placeholder.FindStringSubmatch(found)
		part, failure := p.lookup(m[1], m[2], m[3])
		if err == nil {
			err = failure
		}
		parts = append(parts, part)
		return part
	})
	return text, parts, err
}

// lookup returns the value of one placeholder. An error quotes the placeholder only if its provider is known,
// because other text that looks like a placeholder may be part of a password.
func (p providers) lookup(name, at, key string) (text string, err error) {
	_, class := p.setting(name, "class")
	switch {
	case class == "" || !slices.Contains(p.names(), name):
		return "", errors.New("it has a placeholder ${PROVIDER:...} of an unknown provider, whose own text would be used: name the " +
			"provider in config.providers, and its class in config.providers.PROVIDER.class")
	case class == fileProvider:
		text, err = p.fromProperties(name, at, key)
	case class == directoryProvider:
		text, err = p.fromDirectory(name, at, key)
	case class == envProvider:
		text, err = p.fromEnvironment(name, at, key)
	default:
		err = errOtherProvider
	}
	if err != nil {
		return "", fmt.Errorf("provider %s has no value for %q: %w", name, clip(key), err)
	}
	return text, nil
}

func (p providers) fromProperties(name, file, key string) (string, error) {
	data, err := p.readAllowed(name, file)
	if err != nil {
		return "", err
	}
	list, err := ParseProperties(data)
	if err != nil {
		return "", fmt.Errorf("%s is not a properties file", clip(file)) // Omit the parse error, which might quote a secret.
	}
	for _, s := range slices.Backward(list) {
		if s.Key == key {
			return s.Value, nil
		}
	}
	return "", fmt.Errorf("%s does not set it", clip(file))
}

func (p providers) fromDirectory(name, dir, file string) (string, error) {
	if dir == "" || strings.Contains(file, "/") {
		return "", errors.New("expected ${PROVIDER:DIRECTORY:FILE}, with a file that is in the directory itself")
	}
	data, err := p.readAllowed(name, path.Join(dir, file))
	return string(data), err
}

func (p providers) readAllowed(name, file string) ([]byte, error) {
	key, allowed := p.setting(name, "param.allowed.paths")
	clean := path.Clean(file)
	holds := func(dir string) bool {
		return strings.HasPrefix(clean+"/", strings.TrimSuffix(path.Clean(dir), "/")+"/")
	}
	switch {
	case file == "":
		return nil, errors.New("expected ${PROVIDER:FILE:KEY}")
	case allowed != "" && !slices.ContainsFunc(splitList(allowed), holds):
		return nil, fmt.Errorf("%s is outside of %s", clip(file), key)
	case p.read == nil:
		return nil, errors.New("no files are read here")
	}
	data, err := p.read(clean)
	if len(data) > PropertiesMax {
		return nil, fmt.Errorf("%s is larger than %d bytes", clip(file), PropertiesMax)
	}
	return data, err
}

func (p providers) fromEnvironment(name, at, variable string) (string, error) {
	if at != "" {
		return "", errors.New("expected ${PROVIDER:VARIABLE}")
	}
	if key, pattern := p.setting(name, "param.allowlist.pattern"); pattern != "" {
		allowed, err := regexp.Compile(`^(?:` + pattern + `)$`)
		if err != nil {
			return "", fmt.Errorf("%s: %w", key, err)
		}
		if !allowed.MatchString(variable) {
			return "", fmt.Errorf("%s does not allow the variable", key)
		}
	}
	for _, line := range p.env {
		if text, ok := strings.CutPrefix(line, variable+"="); ok {
			return text, nil
		}
	}
	return "", errors.New("the variable is not set")
}

// redact removes from the error `e` all text that came from a config provider. A placeholder on the wrong line can
// put a password into a setting whose value errors normally show.
func (p resolvedSetting) redact(e *ValueError) {
	if e.Value != "" {
		e.Value = clip(p.written)
	}
	secret := map[string]bool{}
	between := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) }
	for _, w := range strings.FieldsFunc(strings.Join(p.parts, " "), between) {
		secret[strings.ToLower(w)] = true
	}
	e.Cause = wordOfCause.ReplaceAllStringFunc(e.Cause, func(w string) string {
		if secret[strings.ToLower(w)] {
			return "***"
		}
		return w
	})
}

var wordOfCause = regexp.MustCompile(`[\pL\pN]+`)
