package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// lostPointsName is the name of the file that lists the logs whose recovery points were lost. A log's own
// checkpoint file may lag behind its recovery point, so corrupt bytes above that checkpoint may have been
// acknowledged and must not be truncated. A separate list is needed because the next recovery point file knows
// nothing about logs that have not been opened since the loss.
const lostPointsName = "holdfast.points-lost"

func encodeNames(names map[string]bool) []byte {
	b := []byte("version=1\n")
	for _, name := range slices.Sorted(maps.Keys(names)) {
		b = append(append(b, name...), '\n')
	}
	return fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b))
}

// decodeNames parses the output of encodeNames. The result `ok` is false for any other input.
func decodeNames(b []byte) (names map[string]bool, ok bool) {
	lines := strings.Split(string(b), "\n")
	names = make(map[string]bool)
	for i := 1; i < len(lines)-2; i++ {
		names[lines[i]] = true
	}
	return names, string(encodeNames(names)) == string(b)
}

// findLostPoints loads the list of logs whose recovery points were lost. The parameter `all` is true if the
// recovery point file itself has just been found lost, in which case every log is listed.
func (d *Dir) findLostPoints(all bool) error {
	b, err := vfs.ReadFile(d.o.Env.FS, path.Join(d.o.Dir, lostPointsName), pointsMax)
	if errors.Is(err, fs.ErrNotExist) && !all {
		return nil
	}
	if names, ok := decodeNames(b); ok && !all {
		d.mu.lostPoints = names
		return nil
	}
	d.mu.lostPoints, err = d.directories()
	d.lostDue = true
	return err
}

// directories returns the names of all entries of the data directory that may hold a partition's log, except the
// metadata log.
func (d *Dir) directories() (map[string]bool, error) {
	entries, err := d.o.Env.FS.ReadDir(d.o.Dir)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", d.o.Dir, err)
	}
	names := make(map[string]bool)
	for _, e := range entries {
		if tp, ok := parsePartition(e.Name); ok && tp.Topic != kafka.MetadataTopic {
			names[e.Name] = true
		}
	}
	return names, nil
}

// isPointLostLocked reports whether the log in `dir` has lost its recovery point. The result is passed on as
// log.Replay.PointLost.
func (d *Dir) isPointLostLocked(dir string) bool { return d.mu.lostPoints[path.Base(dir)] }

// storeLostPoints updates the file that lists the logs with lost recovery points. The caller must hold pointsTurn.
func (d *Dir) storeLostPoints() error {
	if !d.lostDue {
		return nil
	}
	d.mu.Lock()
	none, content := len(d.mu.lostPoints) == 0, encodeNames(d.mu.lostPoints)
	d.mu.Unlock()
	name := path.Join(d.o.Dir, lostPointsName)
	var err error
	if none { // if a crash undoes the removal, the next checkpoint removes the file again
		err = d.o.Env.FS.RemoveAll(name)
	} else {
		err = vfs.WriteFile(d.o.Env.FS, name, content)
	}
	d.lostDue = err != nil
	return err
}

// restorablePoints returns the logs that a checkpoint of all logs can take off the list of lost recovery points.
// These are the listed logs that are open or deleted.
func (d *Dir) restorablePoints() (names []string) {
	d.mu.Lock()
	none := len(d.mu.lostPoints) == 0
	d.mu.Unlock()
	if none {
		return nil
	}
	closed, err := d.directories()
	if err != nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for l := range d.mu.logs {
		delete(closed, path.Base(l.Dir()))
	}
	for name := range d.mu.lostPoints {
		if !closed[name] {
			names = append(names, name)
		}
	}
	return names
}

// regainPoints takes the named logs off the list of lost recovery points. Call it after a checkpoint of all logs
// has stored new recovery points.
func (d *Dir) regainPoints(names []string) error {
	if len(names) == 0 {
		return nil
	}
	d.pointsTurn <- struct{}{}
	d.mu.Lock()
	for _, name := range names {
		delete(d.mu.lostPoints, name)
	}
	d.mu.Unlock()
	d.lostDue = true
	<-d.pointsTurn
	return d.storePoints()
}
