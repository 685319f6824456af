package cli_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"holdfast/internal/storage/datadir"
)

// A replica that was set aside after a crash may have all its records in the folder for what only the journal had.
func TestLogDump_ShowsWhatOnlyTheJournalHad(t *testing.T) {
	const first = "00000000000000000000.log"
	stray := filepath.Join(t.TempDir(), "orders-0.x-stray")
	rest := filepath.Join(stray, datadir.JournalRest)
	if err := errors.Join(os.MkdirAll(rest, 0o700), os.WriteFile(filepath.Join(stray, first), nil, 0o600),
		os.Rename(filepath.Join(transactionalLog(t), first), filepath.Join(rest, first))); err != nil {
		t.Fatal(err)
	}
	hf(t, "", "log", "dump", stray, "-O", "jsonl").want(t, 0, filepath.Join(rest, first))
	hf(t, "", "log", "dump", filepath.Join(stray, first)).want(t, 0, "may be only in the broker's journal")
	if r := hf(t, "", "log", "dump", stray, "--offset", "1000").want(t, 0); r.err != "" {
		t.Errorf("a dump from an offset past the end says: %s", r.err)
	}
}
