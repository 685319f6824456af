package quorum

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// reclaimLog puts the metadata log back in its place. Versions that let a topic have the
// metadata log's name moved the log out of the way of the topic's, while it was being
// written, and found the topic's log there at the next start. The topic's log is set aside
// in its turn and stays: it may hold acknowledged records. A crash between the two leaves
// the place empty, and the next start goes on.
func reclaimLog(o *Options) error {
	fsys, place := o.Env.FS, path.Join(o.Dir, LogDirectory)
	there, err := logfile.ReadIdentity(fsys, place)
	switch {
	case err == nil && there.Key.TopicID == kafka.MetadataTopicID():
		return nil
	case err != nil && !errors.Is(err, log.ErrUnfinished):
		return nil // damaged; whoever opens it says so
	}
	taken := err == nil
	moved, err := movedLogs(o)
	if err != nil {
		return err
	}
	switch {
	case len(moved) == 0 && !taken:
		return nil
	case len(moved) == 0:
		return &CorruptionError{File: place, Cause: fmt.Errorf("it holds the log of a topic called %s, and the metadata log is not beside it as %s.ID%s: put that directory back from a backup, or start this broker with an empty data directory and --bootstrap if others have the metadata", there.Topic, LogDirectory, asideSuffix)}
	case len(moved) > 1:
		return &CorruptionError{File: place, Cause: fmt.Errorf("the metadata log is missing, and each of %s contains one: keep the one that was written last in the data directory, move the others elsewhere, and start again", strings.Join(moved, ", "))}
	}
	if taken {
		aside := fmt.Sprintf("%s.%s%s", place, there.Key.TopicID, asideSuffix)
		if err := fsys.Rename(place, aside); err != nil {
			return err
		}
		o.Log.Warn("a topic had the name of the metadata log; its records were set aside: read them with 'holdfast log dump'", "topic", there.Topic, "dir", aside)
	} else if err := removeUnfinished(fsys, place); err != nil {
		return err
	}
	if err := fsys.Rename(path.Join(o.Dir, moved[0]), place); err != nil {
		return err
	}
	if err := fsys.SyncDir(o.Dir); err != nil {
		return err
	}
	o.Log.Warn("the metadata log was moved back to its place; an older version had moved it away for a topic with its name", "from", moved[0], "dir", place)
	return nil
}

// movedLogs are the directories to which metadata logs were moved, without those of older
// copies of this directory, beside which their votes lie.
func movedLogs(o *Options) (names []string, err error) {
	entries, err := o.Env.FS.ReadDir(o.Dir)
	if err != nil {
		return nil, err
	}
	all := map[string]bool{}
	for _, e := range entries {
		all[e.Name] = true
	}
	for _, e := range entries {
		head := min(len(LogDirectory), len(e.Name))
		word := e.Name[head:]
		if !e.IsDir || !strings.EqualFold(e.Name[:head], LogDirectory) || !strings.HasPrefix(word, ".") || !strings.HasSuffix(word, asideSuffix) || all[StateDirectory+word] {
			continue
		}
		if id, err := logfile.ReadIdentity(o.Env.FS, path.Join(o.Dir, e.Name)); err == nil && id.Key.TopicID == kafka.MetadataTopicID() {
			names = append(names, e.Name)
		}
	}
	return names, nil
}

// ignoresCase tells whether topics could share a directory for the case of their names. Where
// it cannot be told they may not.
func ignoresCase(o *Options) bool {
	ignores, err := vfs.IgnoresCase(o.Env.FS, o.Dir, StateDirectory)
	return ignores || err != nil
}
