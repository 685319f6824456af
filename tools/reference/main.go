package main

import (
	"fmt"
	"os"
)

// pages lists the generated pages. The paths are relative to the root of the repository.
var pages = []struct {
	path  string
	write func(*page) error
}{
	{"docs/reference/settings.md", writeSettings},
	{"docs/reference/commands.md", writeCommands},
	{"docs/reference/metrics.md", writeMetrics},
	{"docs/reference/alerts.md", writeAlerts},
	{"docs/reference/findings.md", writeFindings},
	{"docs/reference/api.md", writeAPI},
}

func main() {
	if err := writeReadme(); err != nil {
		fmt.Fprintf(os.Stderr, "reference: write %s: %v\n", readmePath, err)
		os.Exit(1)
	}
	for _, p := range pages {
		text, err := render(p.write)
		if err == nil {
			err = os.WriteFile(p.path, []byte(text), 0o644)
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "reference: write %s: %v\n", p.path, err)
			os.Exit(1)
		}
	}
}
