package registry

import (
	"holdfast/internal/copying/schemaweb"
	"holdfast/internal/security/client"
)

// Settings say where a registry is, and how to get in. Links have the same ones.
type Settings = schemaweb.Settings

// The names of properties.
const (
	Prefix        = schemaweb.Prefix
	URLProperty   = schemaweb.URLProperty
	LoginProperty = schemaweb.LoginProperty
	TokenProperty = schemaweb.TokenProperty
	CAProperty    = schemaweb.CAProperty
)

// Properties are those that Settings take.
func Properties() []client.Property { return schemaweb.Properties() }

// Find returns the property of that name.
func Find(name string) (client.Property, bool) { return schemaweb.Find(name) }

// ShowURL is a URL, or a list of them, without a login.
func ShowURL(list string) string { return schemaweb.ShowURL(list) }

// Show is KEY=VALUE as others may read it.
func Show(option string) string { return schemaweb.Show(option) }
