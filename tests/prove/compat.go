package main

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"holdfast/tests/compat/table"
	"holdfast/tests/harness/rig"
)

// clientTables are the parts of docs/reference/clients.md, by the suite that writes each.
var clientTables = map[string]table.Part{"compat": table.Clients, "programs": table.Programs}

// writeCompatibility replaces a part of docs/reference/clients.md with what the tests of
// a suite reported in the file.
func writeCompatibility(part table.Part, suite, cells string, began time.Time) error {
	f, err := os.Open(cells)
	if err != nil {
		return fmt.Errorf("write the compatibility table: %w", err)
	}
	defer f.Close()
	rows, err := table.Read(f)
	if err != nil {
		return err
	}
	header := fmt.Sprintf("- tested commit: %s\n- date: %s UTC\n- test machine: %s\n\n"+
		"To repeat these checks:\n\n    go run ./tests/prove -only %s\n",
		commit(), began.UTC().Format("2006-01-02 15:04"), machine(), suite)
	clientsPage.Lock()
	defer clientsPage.Unlock()
	path := filepath.Join(rig.Root(), "docs", "reference", "clients.md")
	page, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("write the compatibility table: %w", err)
	}
	return os.WriteFile(path, []byte(part.Replace(string(page), rows, header)), 0o644)
}

// clientsPage is held while the page is changed: its suites run side by side.
var clientsPage sync.Mutex
