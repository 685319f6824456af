package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"holdfast/tests/compat/table"
)

const clientsPage = "docs/reference/clients.md"

// clientTables are the parts of clientsPage, by the suite that writes each.
var clientTables = map[string]table.Part{"compat": table.Clients, "programs": table.Programs}

// writeCompatibility replaces a part of clientsPage with what the tests of a run have reported.
func (r *runner) writeCompatibility(part table.Part, x *run) error {
	if len(x.clientCells) == 0 {
		return fmt.Errorf("write %s: the tests have reported no client", clientsPage)
	}
	rows, err := table.Read(bytes.NewReader(x.clientCells))
	if err != nil {
		return err
	}
	header := fmt.Sprintf("- tested commit: %s\n- date: %s UTC\n- test machine: %s\n\n"+
		"To repeat these checks:\n\n    go run ./tests/prove -only %s\n",
		r.source.commitText(), time.Now().UTC().Format("2006-01-02 15:04"), r.source.Machine, x.suite.name)
	return r.store.locked(func() error {
		page, err := os.ReadFile(filepath.Join(r.store.root, clientsPage))
		if err != nil {
			return err
		}
		return r.store.write(clientsPage, part.Replace(string(page), rows, header))
	})
}
