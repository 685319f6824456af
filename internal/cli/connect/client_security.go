package connect

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/internal/ops"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/client"
)

// Secure validates the TLS and SASL properties, and loads the certificates and credentials that they refer to.
func Secure(s client.Settings) (ops.Secured, error) {
	if err := s.Check(); err != nil {
		return ops.Secured{}, failure.Usagef("%v", err)
	}
	encrypted, err := s.TLS(vfs.OS{})
	if err != nil {
		return ops.Secured{}, err
	}
	login, err := s.ForSystemUser(os.Getuid()).SASL(vfs.OS{})
	return ops.Secured{TLS: encrypted, Sasl: login}, err
}

// describedProperties returns the client properties that other packages define: those for broker connections and
// those for a schema registry.
func describedProperties() []client.Property {
	return slices.Concat(client.Properties(), schemalookup.Properties())
}

func findDescribed(name string) (client.Property, bool) {
	if p, ok := client.Find(name); ok {
		return p, true
	}
	return schemalookup.Find(name)
}

// clientEnv is the prefix of environment variables that set client properties. For example,
// HOLDFAST_CLIENT_SASL_PASSWORD sets sasl.password.
const clientEnv = "HOLDFAST_CLIENT_"

// propertiesInEnvironment returns the client properties that are set in environment variables, as KEY=VALUE
// options.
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
	slices.Sort(options) // Sort, so that the result does not depend on the order of the environment.
	return options, nil
}

func envName(property string) string {
	return clientEnv + strings.ToUpper(strings.ReplaceAll(property, ".", "_"))
}

// WithFullPaths makes the file paths in KEY=VALUE options absolute, so that a profile works from any directory.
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

// redactOptions returns the options with their secret values hidden, for printing.
func redactOptions(options []string) (shown []string) {
	for _, o := range options {
		shown = append(shown, schemalookup.Show(client.Show(o)))
	}
	return shown
}
