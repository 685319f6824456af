package cli_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/env"
)

func TestLogCheck_FindsDeletedMetadata(t *testing.T) {
	for _, pattern := range []string{"quorum/vote", "quorum/*.checkpoint", "__cluster_metadata-0"} {
		dir := dataDirOf(t, true, func(s *storing) {
			s.acknowledge(500)
			// A cluster is never founded beside a partition's directory.
			id, founded := s.d.Identity(), t.TempDir()
			q, err := quorum.Open(quorum.Options{Env: env.NewReal(), Dir: founded, Self: id.NodeID, ClusterID: id.ClusterID,
				DirectoryID: id.DirectoryID, Log: slog.New(slog.DiscardHandler)})
			s.must(err)
			s.must(q.Close())
			for _, name := range quorum.MetadataDirectories() {
				s.must(os.Rename(filepath.Join(founded, name), filepath.Join(s.d.Path(), name)))
			}
			s.must(s.d.MarkFounded())
		})
		hf(t, "", "log", "check", dir).want(t, 0, "faults 0")
		names, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if err := os.RemoveAll(name); err != nil {
				t.Fatal(err)
			}
		}
		hf(t, "", "log", "check", dir).want(t, 10, "fault: metadata")
	}
}

func TestLogCheck_FindsALogWithoutSegments(t *testing.T) {
	dir := dataDirOf(t, true, func(s *storing) { s.acknowledge(500) })
	if err := os.Remove(filepath.Join(dir, "orders-0", "00000000000000000000.log")); err != nil {
		t.Fatal(err)
	}
	hf(t, "", "log", "check", dir).want(t, 10, "no segment: ")
}
