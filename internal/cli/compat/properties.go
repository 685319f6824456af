package compat

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/compat/options"
	"holdfast/internal/cli/connect"
	"holdfast/internal/config"
)

// properties holds KEY=VALUE client properties from a file and from options; the last value of a key wins. It
// records which keys were looked up and which values were invalid, so that tool.check can report both at the end.
type properties struct {
	list    []config.Setting
	used    map[string]bool
	invalid []error
}

// readProperties reads the properties file named by the option fileOption, and then the KEY=VALUE pairs of the
// option pairOption.
func (t *tool) readProperties(line options.Line, fileOption, pairOption string) (*properties, error) {
	p := &properties{used: map[string]bool{}}
	if line.Has(fileOption) {
		data, err := t.Streams.ReadText(line.Value(fileOption), config.PropertiesMax)
		if err == nil {
			p.list, err = config.ParseProperties(data)
		}
		if err != nil {
			return nil, fmt.Errorf("read the properties in %s: %w", line.Value(fileOption), err)
		}
	}
	for _, pair := range line.Values(pairOption) {
		key, value, _ := strings.Cut(pair, "=")
		p.set(key, value)
	}
	sources := config.Sources{File: p.list, Env: t.Streams.Env, ReadFile: command.ReadProvided}
	var err error
	if p.list, err = config.ResolveClient(sources, func(string) bool { return true }); err != nil {
		return nil, err
	}
	return p, p.addJAASFile(sources)
}

// addJAASFile takes sasl.jaas.config from the JAAS file named in KAFKA_OPTS, if SASL is used and the properties do
// not set it.
func (p *properties) addJAASFile(sources config.Sources) error {
	const key = "sasl.jaas.config"
	if !strings.HasPrefix(strings.ToUpper(p.text("security.protocol", "")), "SASL") || p.text(key, "") != "" {
		return nil
	}
	login, err := config.ClientJAAS(sources)
	if login != "" {
		// Insert it first, so that any other property overrides it.
		p.list = slices.Insert(p.list, 0, config.Setting{Key: key, Value: login})
	}
	return err
}

func (p *properties) set(key, value string) {
	p.list = append(p.list, config.Setting{Key: key, Value: value})
}

// override copies the values of command line options to their equivalent properties, so that the options take
// precedence.
func (p *properties) override(line options.Line, keyByOption map[string]string) {
	for option, key := range keyByOption {
		if line.Has(option) {
			p.set(key, line.Value(option))
		}
	}
}

func (p *properties) lookup(key string) (string, bool) {
	p.used[key] = true
	for _, s := range slices.Backward(p.list) {
		if s.Key == key {
			return s.Value, true
		}
	}
	return "", false
}

// exact returns a property's value without trimming spaces, as separators require. If the key is not set it returns
// `otherwise`.
func (p *properties) exact(key, otherwise string) string {
	if value, ok := p.lookup(key); ok {
		return value
	}
	return otherwise
}

func (p *properties) text(key, otherwise string) string {
	return strings.TrimSpace(p.exact(key, otherwise))
}

// isTrue reads a boolean property of a line reader or formatter, where any value other than "true" means false.
func (p *properties) isTrue(key string, otherwise bool) bool {
	return strings.EqualFold(p.text(key, strconv.FormatBool(otherwise)), "true")
}

// oneOf reads a property that must be one of `words`, ignoring case. The first word is the default.
func (p *properties) oneOf(key string, words ...string) string {
	value := strings.ToLower(p.text(key, words[0]))
	if !slices.Contains(words, value) {
		p.refuse(key, "expected "+strings.Join(words, " or "))
		return words[0]
	}
	return value
}

func (p *properties) boolean(key string, otherwise bool) bool {
	return p.oneOf(key, strconv.FormatBool(otherwise), strconv.FormatBool(!otherwise)) == "true"
}

// number reads a non-negative integer property. Values beyond 31 bits are capped, because Java users write
// Long.MAX_VALUE for "forever".
func (p *properties) number(key string, otherwise int32) int32 {
	n, err := strconv.ParseUint(p.text(key, strconv.Itoa(int(otherwise))), 10, 63)
	if err != nil {
		p.refuse(key, "expected a number that is not negative")
		return otherwise
	}
	return int32(min(n, 1<<31-1))
}

func (p *properties) millis(key string, otherwise time.Duration) time.Duration {
	return time.Duration(p.number(key, int32(otherwise.Milliseconds()))) * time.Millisecond
}

// unsupported marks the given properties as invalid if they are set. It is for properties that cannot be ignored,
// because they would change which records are written or shown.
func (p *properties) unsupported(why string, keys ...string) {
	for _, key := range keys {
		if p.text(key, "") != "" {
			p.refuse(key, why)
		}
	}
}

// refuse records that a property has an invalid value. The error omits the value, which may be a secret.
func (p *properties) refuse(key, why string) {
	p.invalid = append(p.invalid, fmt.Errorf("property %s: %s", key, why))
}

// tuning lists the prefixes of properties that affect only a Java client's performance or metrics. They are ignored
// without a warning.
var tuning = []string{"auto.commit.interval.ms", "batch.size", "buffer.memory", "check.crcs", "client.dns.lookup", "config.providers",
	"connections.max.idle.ms", "enable.metrics.push", "fetch.", "linger.ms", "max.in.flight.", "max.partition.fetch.bytes",
	"max.poll.", "metadata.", "metrics.", "receive.buffer.bytes", "reconnect.backoff.", "retry.backoff.", "send.buffer.bytes",
	"socket.connection."}

// check returns an error for invalid property values, and warns about keys that have no effect. Call it after all
// properties have been looked up.
func (t *tool) check(p *properties) error {
	if err := errors.Join(p.invalid...); err != nil {
		return err
	}
	var unused []string
	for _, s := range p.list {
		isTuning := slices.ContainsFunc(tuning, func(start string) bool { return strings.HasPrefix(s.Key, start) })
		if !p.used[s.Key] && !isTuning {
			unused = append(unused, connect.UnknownPropertyName(s))
		}
	}
	if len(unused) > 0 {
		t.Talk("warning: properties with no effect here: %s", strings.Join(unused, ", "))
	}
	return nil
}
