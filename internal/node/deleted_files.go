package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/journal"
)

const (
	// pathCheckEvery is how often the broker checks that its data directory is still the one that it opened.
	pathCheckEvery = time.Second
	// pathChecksPerFileCheck says how much rarer it looks for deleted files.
	pathChecksPerFileCheck = 5
	// deletionShown is how long health warns of deleted files after they were restored.
	deletionShown = 24 * time.Hour
)

// fileWatch notices when the metadata files or the data directory's own files are deleted. Package repair watches the
// files of partitions.
type fileWatch struct{ last atomic.Pointer[deletion] }

// deletion describes the files that one check found missing.
type deletion struct {
	files []string
	at    time.Time
	err   error // err says why some of the files are still missing, or is nil.
}

// run checks the files until ctx ends. It stops the broker if another directory takes the data directory's place.
func (w *fileWatch) run(ctx context.Context, n *Node) {
	c := n.o.Env.Clock
	for checks := 1; clock.Wait(ctx, c, clock.ToNext(c, pathCheckEvery), nil); checks++ {
		err := n.dir.CheckPath()
		if errors.Is(err, datadir.ErrReplaced) {
			n.quorum.Abort(ctx, err)
			return
		}
		if err == nil && checks%pathChecksPerFileCheck == 0 {
			w.restore(ctx, n)
		}
	}
}

func (w *fileWatch) restore(ctx context.Context, n *Node) {
	own, ownErr := n.dir.RestoreFiles()
	metadata, metadataErr := n.quorum.RestoreFiles(ctx)
	now := &deletion{files: slices.Concat(own, metadata), at: n.o.Env.Clock.Now(), err: errors.Join(ownErr, metadataErr)}
	before := w.last.Load()
	if len(now.files) == 0 {
		if before != nil && before.err != nil && now.err == nil { // The files that were missing are back.
			w.last.Store(&deletion{files: before.files, at: now.at})
		}
		return
	}
	w.last.Store(now)
	if (before == nil || before.err == nil) && n.built.Load() {
		n.broker.NoteDeletedFiles()
	}
	if before == nil || before.err == nil || now.err == nil {
		n.o.Log.Error("somebody has deleted files of this broker: writing them again", "files", now.files, "error", now.err)
	}
}

// checks returns the health check about the last deletion, if there is one to report.
func (w *fileWatch) checks(c clock.Clock) []finding.Finding {
	d := w.last.Load()
	switch {
	case d == nil, d.err == nil && c.Since(d.at) > deletionShown:
		return nil
	case d.err != nil:
		return []finding.Finding{finding.FilesMissing.Newf("somebody has deleted %s, which the broker cannot write again: %v",
			healthcheck.ListNames(d.files), d.err)}
	}
	return []finding.Finding{finding.FilesDeleted.Newf("somebody has deleted %s, which the broker wrote again at %s. "+
		"Keep clean-up jobs out of the data directory", healthcheck.ListNames(d.files), d.at.UTC().Format("2006-01-02 15:04 MST"))}
}

// explainDamage adds advice to the error of a start that has found its metadata or its journal damaged.
func (n *Node) explainDamage(err error) error {
	_, inMetadata := errors.AsType[*quorum.CorruptionError](err)
	_, inJournal := errors.AsType[*journal.CorruptionError](err)
	if !inMetadata && !inJournal || errors.Is(err, quorum.ErrOlderCopy) {
		return err
	}
	return fmt.Errorf("%w. Keep %s, which may have the only copy of some records. If `holdfast cluster health` shows a controller and "+
		"a leader for every partition, move the directory aside and start with an empty one. Otherwise run `holdfast cluster recover` "+
		"on a broker that `holdfast log check` finds intact, or restore a backup; `holdfast log dump` still reads the records",
		err, n.o.DataDir)
}
