package connect

import (
	"slices"
	"strings"

	"holdfast/internal/ops"
	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vfs"
)

// RegistryClient returns the client of the schema registry; nil where none is named.
func (a *App) RegistryClient() (*registry.Client, error) {
	c, err := a.ClientConfig()
	if err != nil {
		return nil, err
	}
	s, err := registrySettings(c.SchemaRegistry)
	if err != nil || s.URL == "" {
		return nil, err
	}
	return registry.New(s, vfs.OS{})
}

// RegistryAt returns the login and TLS for a URL, as if --schema-registry had named it.
func (a *App) RegistryAt(url string) (registry.Settings, error) {
	a.SchemaRegistry = url
	c, err := a.ClientConfig()
	if err != nil {
		return registry.Settings{}, err
	}
	return registrySettings(c.SchemaRegistry)
}

// CheckRegistry refuses what a profile says wrongly of its schema registry.
func (p Profile) CheckRegistry() error {
	_, err := registrySettings(ofRegistry(p.Options, p.SchemaRegistry))
	return err
}

func registrySettings(options []string) (s registry.Settings, err error) {
	for _, o := range options {
		name, value, _ := strings.Cut(o, "=")
		if s, err = s.With(name, value); err != nil {
			return s, failure.Usagef("%s: %v", registry.Show(o), err)
		}
	}
	return s, nil
}

// registryOptions orders what the layers say of a schema registry, as apply orders the rest.
func (l *layers) registryOptions(p Profile, c ops.ClientConfig) []string {
	a := l.app
	profile := ofRegistry(p.Options, p.SchemaRegistry)
	env := ofRegistry(l.env, a.Streams.Getenv("HOLDFAST_SCHEMA_REGISTRY"))
	given := ofRegistry(slices.Concat(l.file, a.options), a.SchemaRegistry)
	if a.Profile != "" {
		return slices.Concat(env, profile, given)
	}
	stronger := slices.Concat(env, given)
	fits := false
	if own, named := lastURL(profile), lastURL(stronger); own != "" && named != "" {
		fits = own == named // another registry would learn the password
	} else if len(profile) > 0 {
		fits = !a.ofOthers(p.Brokers, c.Brokers) // in another cluster, the same id is another schema
	}
	if !fits {
		return stronger
	}
	return slices.Concat(profile, stronger)
}

// ofRegistry picks the options of a schema registry, and adds a URL that outranks them.
func ofRegistry(options []string, url string) []string {
	picked := slices.DeleteFunc(slices.Clone(options), func(o string) bool { return !isRegistryOption(o) })
	if url != "" {
		picked = append(picked, registry.URLProperty+"="+url)
	}
	return picked
}

func isRegistryOption(option string) bool {
	name, _, _ := strings.Cut(option, "=")
	_, ok := registry.Find(name)
	return ok
}

func lastURL(options []string) (url string) {
	for _, o := range options {
		if value, ok := strings.CutPrefix(o, registry.URLProperty+"="); ok {
			url = strings.TrimSuffix(value, "/")
		}
	}
	return url
}
