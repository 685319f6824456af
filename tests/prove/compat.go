package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"holdfast/tests/compat/table"
)

const (
	clientsPage    = "docs/reference/clients.md"
	clientsResults = dataDir + "/clients.json"
)

// clientSuites are the suites whose results are on clientsPage.
var clientSuites = []string{"compat", "programs"}

// writeCompatibility saves what the tests of a run have reported about clients, and writes clientsPage.
func (r *runner) writeCompatibility(x *run) error {
	if len(x.clientCells) == 0 {
		return fmt.Errorf("write %s: the tests have reported no client", clientsPage)
	}
	rows, err := table.Read(bytes.NewReader(x.clientCells))
	if err != nil {
		return err
	}
	fresh := table.Run{Suite: x.suite.name, Commit: r.source.commitText(), Date: time.Now().UTC().Format(time.DateOnly),
		Machine: r.source.Machine, Clients: table.Summarise(rows)}
	return r.store.locked(func() error {
		runs, err := r.store.loadClients()
		if err != nil {
			return err
		}
		runs = table.Replace(runs, fresh)
		data, err := json.MarshalIndent(runs, "", "  ")
		if err != nil {
			return err
		}
		return errors.Join(r.store.write(clientsResults, string(data)+"\n"), r.store.write(clientsPage, table.Page(runs)))
	})
}

func (s store) loadClients() (runs []table.Run, err error) {
	data, err := os.ReadFile(filepath.Join(s.root, clientsResults))
	if err == nil {
		err = json.Unmarshal(data, &runs)
	}
	if err != nil {
		return nil, fmt.Errorf("read the results in %s: %w", clientsResults, err)
	}
	return runs, nil
}
