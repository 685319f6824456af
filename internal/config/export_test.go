package config

// Check calls CheckSources with a configuration file as the only source.
func Check(settings []Setting) []Finding {
	return CheckSources(Sources{File: settings, Hostname: "localhost"})
}
