package main

import (
	"path/filepath"
	"testing"

	"holdfast/tests/compat/table"
	"holdfast/tests/harness/goldentest"
	"holdfast/tests/harness/rig"
)

func TestGoldenClientsPage(t *testing.T) {
	runs, err := store{root: rig.Root()}.loadClients()
	must(t, err)
	goldentest.Text(t, filepath.Join(rig.Root(), clientsPage), table.Page(runs))
}

func TestARunReplacesTheClientResultsOfItsSuite(t *testing.T) {
	r := &runner{store: store{root: t.TempDir()}}
	must(t, r.store.write(clientsResults, `[{"suite":"compat"},{"suite":"compat","only":"one check"},{"suite":"programs"}]`))
	cells := `{"client":"c","feature":"produce x","verdict":"passed"}`
	must(t, r.writeCompatibility(&run{suite: suiteCalled("compat"), clientCells: []byte(cells)}))
	runs, err := r.store.loadClients()
	if err != nil || len(runs) != 2 || len(runs[0].Clients) != 1 || runs[1].Suite != "programs" {
		t.Errorf("the saved runs are %+v, with the error %v", runs, err)
	}
}
