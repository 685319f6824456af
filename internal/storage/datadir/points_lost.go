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

// A log's own note may lag behind its recovery point. Where the points are lost, bad bytes above the
// note may have been acknowledged, and are not cut. The next file of points knows nothing of a log that
// has not opened since, so the names of such logs are kept in a file of their own.
const lostPointsName = "holdfast.points-lost"

func encodeNames(names map[string]bool) []byte {
	b := []byte("version=1\n")
	for _, name := range slices.Sorted(maps.Keys(names)) {
		b = append(append(b, name...), '\n')
	}
	return fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b))
}

// decodeNames reads what encodeNames wrote, and nothing else.
func decodeNames(b []byte) (names map[string]bool, ok bool) {
	lines := strings.Split(string(b), "\n")
	names = make(map[string]bool)
	for i := 1; i < len(lines)-2; i++ {
		names[lines[i]] = true
	}
	return names, string(encodeNames(names)) == string(b)
}

// findLostPoints notes which logs lack their recovery point. all: the file of points is lost now.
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

// directories returns the names of all that may hold a log.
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

// isPointLostLocked is log.Replay.PointLost of the log in dir.
func (d *Dir) isPointLostLocked(dir string) bool { return d.mu.lostPoints[path.Base(dir)] }

// storeLostPoints brings the file up to date. The caller has the turn of the points.
func (d *Dir) storeLostPoints() error {
	if !d.lostDue {
		return nil
	}
	d.mu.Lock()
	none, content := len(d.mu.lostPoints) == 0, encodeNames(d.mu.lostPoints)
	d.mu.Unlock()
	name := path.Join(d.o.Dir, lostPointsName)
	var err error
	if none { // if a crash brings it back, the next checkpoint removes it again
		err = d.o.Env.FS.RemoveAll(name)
	} else {
		err = vfs.WriteFile(d.o.Env.FS, name, content)
	}
	d.lostDue = err != nil
	return err
}

// regainable returns the names that a checkpoint of all logs takes off the list: their logs are open,
// or gone.
func (d *Dir) regainable() (names []string) {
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

// regainPoints comes after that checkpoint has stored its points.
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
