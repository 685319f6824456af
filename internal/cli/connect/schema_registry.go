package connect

import (
	"slices"
	"strings"

	"holdfast/internal/ops"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vfs"
)

// RegistryClient returns a client for the configured schema registry, or nil if none is configured.
func (a *App) RegistryClient() (*schemalookup.Client, error) {
	c, err := a.ClientConfig()
	if err != nil {
		return nil, err
	}
	s, err := registrySettings(c.SchemaRegistry)
	if err != nil || s.URL == "" {
		return nil, err
	}
	return schemalookup.New(s, vfs.OS{})
}

// RegistryAt returns the credentials and TLS settings for the schema registry at `url`, as if --schema-registry had
// named it.
func (a *App) RegistryAt(url string) (schemalookup.Settings, error) {
	a.SchemaRegistry = url
	c, err := a.ClientConfig()
	if err != nil {
		return schemalookup.Settings{}, err
	}
	return registrySettings(c.SchemaRegistry)
}

// CheckRegistry validates the profile's schema registry settings.
func (p Profile) CheckRegistry() error {
	_, err := registrySettings(pickRegistryOptions(p.Options, p.SchemaRegistry))
	return err
}

func registrySettings(options []string) (s schemalookup.Settings, err error) {
	for _, o := range options {
		name, value, _ := strings.Cut(o, "=")
		if s, err = s.With(name, value); err != nil {
			return s, failure.Usagef("%s: %v", schemalookup.Show(o), err)
		}
	}
	return s, nil
}

// registryOptions returns the schema registry options of all configuration sources in rising precedence, the same
// order that apply uses for other options.
func (l *configLayers) registryOptions(p Profile, c ops.ClientConfig) []string {
	a := l.app
	profile := pickRegistryOptions(p.Options, p.SchemaRegistry)
	env := pickRegistryOptions(l.env, a.Streams.Getenv("HOLDFAST_SCHEMA_REGISTRY"))
	given := pickRegistryOptions(slices.Concat(l.file, a.options), a.SchemaRegistry)
	if a.Profile != "" {
		return slices.Concat(env, profile, given)
	}
	stronger := slices.Concat(env, given)
	fits := false
	if own, named := lastURL(profile), lastURL(stronger); own != "" && named != "" {
		// Use the profile's options only for its own registry, because another registry would learn the password.
		fits = own == named
	} else if len(profile) > 0 {
		// Use the profile's registry only for its own cluster: in another cluster, the same schema id means a
		// different schema.
		fits = !a.anyOutside(p.Brokers, c.Brokers)
	}
	if !fits {
		return stronger
	}
	return slices.Concat(profile, stronger)
}

// pickRegistryOptions returns the schema registry properties among `options`. A non-empty `url` is appended last,
// so that it takes precedence.
func pickRegistryOptions(options []string, url string) []string {
	picked := slices.DeleteFunc(slices.Clone(options), func(o string) bool { return !isRegistryOption(o) })
	if url != "" {
		picked = append(picked, schemalookup.URLProperty+"="+url)
	}
	return picked
}

func isRegistryOption(option string) bool {
	name, _, _ := strings.Cut(option, "=")
	_, ok := schemalookup.Find(name)
	return ok
}

func lastURL(options []string) (url string) {
	for _, o := range options {
		if value, ok := strings.CutPrefix(o, schemalookup.URLProperty+"="); ok {
			url = strings.TrimSuffix(value, "/")
		}
	}
	return url
}
