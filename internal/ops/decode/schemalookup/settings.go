package schemalookup

import (
	"holdfast/internal/copying/schemaweb"
	"holdfast/internal/security/client"
)

// Settings holds a schema registry's address and credentials. Mirror links use the same settings.
type Settings = schemaweb.Settings

// These are the names of the schema registry's client properties.
const (
	Prefix        = schemaweb.Prefix
	URLProperty   = schemaweb.URLProperty
	LoginProperty = schemaweb.LoginProperty
	TokenProperty = schemaweb.TokenProperty
	CAProperty    = schemaweb.CAProperty
)

// Properties returns the client properties that Settings accepts.
func Properties() []client.Property { return schemaweb.Properties() }

// Find returns the schema registry property with the given name.
func Find(name string) (client.Property, bool) { return schemaweb.Find(name) }

// ShowURL returns a URL, or a list of URLs, with any credentials removed.
func ShowURL(list string) string { return schemaweb.ShowURL(list) }

// Show returns a KEY=VALUE option with any secret hidden, for display.
func Show(option string) string { return schemaweb.Show(option) }
