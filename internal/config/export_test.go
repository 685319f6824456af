package config

// Check is CheckSources for a file alone.
func Check(settings []Setting) []Finding {
	return CheckSources(Sources{File: settings, Hostname: "localhost"})
}
