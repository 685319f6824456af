package connect

import (
	"path/filepath"
	"slices"
	"strings"

	"holdfast/internal/ops"
	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/client"
)

// Secure reads what the properties name.
func Secure(s client.Settings) (ops.Secured, error) {
	if err := s.Check(); err != nil {
		return ops.Secured{}, failure.Usagef("%v", err)
	}
	encrypted, err := s.TLS(vfs.OS{})
	if err != nil {
		return ops.Secured{}, err
	}
	login, err := s.SASL(vfs.OS{})
	return ops.Secured{TLS: encrypted, Sasl: login}, err
}

// describedProperties are those of other packages: of the connections to brokers, and of a schema registry.
func describedProperties() []client.Property {
	return slices.Concat(client.Properties(), registry.Properties())
}

func findDescribed(name string) (client.Property, bool) {
	if p, ok := client.Find(name); ok {
		return p, true
	}
	return registry.Find(name)
}

// The environment's names of client properties: HOLDFAST_CLIENT_SASL_PASSWORD is
// sasl.password.
const clientEnv = "HOLDFAST_CLIENT_"

// propertiesInEnvironment returns the client properties of the environment as options of -X.
func (a *App) propertiesInEnvironment() ([]string, error) {
	names := map[string]string{}
	for _, o := range clientOptions {
		names[envName(o.name)] = o.name
	}
	for _, p := range describedProperties() {
		names[envName(p.Name)] = p.Name
	}
	var options []string
	for _, line := range a.Streams.Env {
		key, value, _ := strings.Cut(line, "=")
		if !strings.HasPrefix(key, clientEnv) {
			continue
		}
		if names[key] == "" {
			return nil, failure.Usagef("%s: no client property has that name; -X list shows all of them", display.Clean(key))
		}
		options = append(options, names[key]+"="+value)
	}
	slices.Sort(options) // the same every time, whatever the order of the environment
	return options, nil
}

func envName(property string) string {
	return clientEnv + strings.ToUpper(strings.ReplaceAll(property, ".", "_"))
}

// WithFullPaths makes the files of options findable from everywhere, as a profile needs it.
func WithFullPaths(options []string) ([]string, error) {
	all := slices.Clone(options)
	for i, o := range all {
		name, value, _ := strings.Cut(o, "=")
		p, ok := findDescribed(name)
		if !ok || !p.File || value == "" || value == "probe" {
			continue
		}
		full, err := filepath.Abs(value)
		if err != nil {
			return nil, err
		}
		all[i] = name + "=" + full
	}
	return all, nil
}

// shownOptions are options as they may be printed.
func shownOptions(options []string) (shown []string) {
	for _, o := range options {
		shown = append(shown, registry.Show(client.Show(o)))
	}
	return shown
}
