package logcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/producer"
)

// check holds the state of one call of Check.
type check struct {
	fsys   vfs.FS
	dir    string
	report func(Finding)

	id     logfile.Identity
	bounds logfile.Bounds
	listed logfile.Manifest
	inv    logfile.Inventory
	note   logfile.State
	noted  bool
	next   kafka.Offset
	epochs logfile.Epochs
	newest kafka.LeaderEpoch

	compacted compactionCheck
	unsealed  bool // true if the previous segment has no sidecar file
}

// errUnlisted ends the check when the manifest is lost. Without the manifest, it is unknown which segment files
// belong to the log.
var errUnlisted = errors.New("the list of replaced segments is lost")

// Check verifies a partition's directory offline: batch checksums, offsets, indexes, sidecar files, producer tables
// and leader epochs. It changes nothing and does not read the journal. An incomplete segment end after the last
// checkpoint is therefore only a warning, because the journal may have the bytes. Problems in the data are passed
// to `report`. The returned error is a read error, ErrUnfinished or ErrNewerFormat.
func Check(fsys vfs.FS, dir string, report func(Finding)) error {
	c := &check{fsys: fsys, dir: dir, report: report, newest: kafka.NoLeaderEpoch}
	if err := c.checkMetadata(); errors.Is(err, errUnlisted) {
		return nil
	} else if err != nil {
		return err
	}
	for i := range c.inv.Logs {
		if err := c.segment(i); err != nil {
			return err
		}
	}
	if len(c.inv.Logs) == 0 {
		c.add(KindGap, Fault, "", 0, fmt.Errorf("no segment: %w", logfile.ErrMissing))
	}
	c.checkEpochs()
	c.checkCompaction()
	c.checkProducerTables()
	if c.noted && c.note.Point > c.next && (!c.bounds.Cutting || c.bounds.Cut > c.next) {
		c.add(KindGap, Fault, logfile.NameState, 0, fmt.Errorf("offsets up to %d were synced, the log ends at %d: %w", c.note.Point, c.next,
			logfile.ErrMissing))
	}
	return nil
}

func (c *check) add(kind FindingKind, severity Severity, name string, position int64, cause error) {
	f := Finding{Kind: kind, Severity: severity, File: path.Join(c.dir, name), Position: position, Offset: kafka.NoOffset, Cause: cause}
	if corrupt, ok := errors.AsType[*logfile.CorruptionError](cause); ok {
		f.Position, f.Offset, f.Cause = corrupt.Position, corrupt.Offset, corrupt.Cause
	}
	c.report(f)
}

// checkMetadata reads and checks the files that describe the log as a whole, such as its identity, bounds and
// manifest.
func (c *check) checkMetadata() error {
	var err error
	if c.id, err = logfile.ReadIdentity(c.fsys, c.dir); err != nil {
		if _, bad := errors.AsType[*logfile.CorruptionError](err); !bad {
			return err
		}
		c.add(KindIdentity, Fault, logfile.NameIdentity, 0, err)
	}
	b, err := vfs.ReadFile(c.fsys, path.Join(c.dir, logfile.NamePartition), logfile.SmallFileMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.add(KindIdentity, Warning, logfile.NamePartition, 0, logfile.ErrMissing)
	case err != nil:
		return fmt.Errorf("check log: %w", err)
	case string(b) != string(logfile.PartitionMetadata(c.id.Key.TopicID)):
		c.add(KindIdentity, Warning, logfile.NamePartition, 0, fmt.Errorf("%q: %w", b, logfile.ErrContent))
	}
	if c.bounds, err = logfile.ReadBounds(c.fsys, c.dir, c.id.Key); err != nil {
		if _, bad := errors.AsType[*logfile.CorruptionError](err); !bad {
			return err
		}
		c.add(KindBounds, Fault, logfile.NameBounds, 0, err)
	}
	var lost error
	if c.listed, lost, err = logfile.ReadManifest(c.fsys, c.dir, c.id.Key, c.id.Replaced); err != nil {
		if _, bad := errors.AsType[*logfile.CorruptionError](err); !bad {
			return err
		}
		c.add(KindManifest, Fault, logfile.NameManifest, 0, err)
		return errUnlisted
	}
	if lost != nil {
		c.add(KindManifest, Warning, logfile.NameManifest, 0, lost)
	}
	if c.inv, err = logfile.List(c.fsys, c.dir, c.listed); err != nil {
		return err
	}
	c.checkListed()
	if err := c.readCompaction(); err != nil {
		return err
	}
	for _, name := range c.inv.Leftovers {
		c.add(KindLeftover, Note, name, 0, errors.New("left over; the next start removes it"))
	}
	if c.note, c.noted, err = logfile.ReadState(c.fsys, c.dir, c.id.Key); err == nil && !c.noted {
		c.add(KindState, Fault, logfile.NameState, 0, errors.New("not there or unreadable: what was acknowledged is not known"))
	}
	return err
}

// checkListed reports each segment that the manifest lists but whose file is missing.
func (c *check) checkListed() {
	for _, x := range c.listed {
		if x.End > c.bounds.Start && !c.bounds.Cutting && !slices.Contains(c.inv.Logs, x.SegmentName) {
			c.add(KindGap, Fault, x.File(logfile.SuffixLog), 0, fmt.Errorf("offsets [%d, %d): %w", x.Base, x.End, logfile.ErrMissing))
		}
	}
}

const comesByItself = "the next checkpoint or start writes it"

// checkEpochs compares the leader epoch checkpoint with the batches.
func (c *check) checkEpochs() {
	b, err := vfs.ReadFile(c.fsys, path.Join(c.dir, logfile.NameEpochs), logfile.EpochsFileMax)
	var stored logfile.Epochs
	if err == nil {
		stored, err = logfile.DecodeEpochs(b)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; %s", logfile.ErrMissing, comesByItself)
	}
	if err != nil {
		if len(c.epochs) > 0 {
			c.add(KindEpochs, Warning, logfile.NameEpochs, 0, err)
		}
		return
	}
	for _, e := range c.epochs.CutPrefix(c.bounds.Start) {
		if slices.Contains(stored, e) || e.Start < c.bounds.Start {
			continue
		}
		severity := Fault
		if !c.noted || e.Start >= c.note.Point {
			severity = Warning // the epoch began after the last checkpoint
		}
		if i := slices.IndexFunc(stored, func(s logfile.EpochStart) bool { return s.Epoch == e.Epoch }); i >= 0 &&
			stored[i].Start <= e.Start {
			// An epoch's first batch may lie after the epoch's stored start offset, and the log start offset may
			// have been raised after the file was written.
			continue
		}
		err := fmt.Errorf("epoch %d, which begins at offset %d, is %w", e.Epoch, e.Start, logfile.ErrMissing)
		if severity == Warning {
			err = fmt.Errorf("%w; %s", err, comesByItself)
		}
		c.add(KindEpochs, severity, logfile.NameEpochs, 0, err)
	}
}

// checkProducerTables checks that each stored producer table can be decoded and does not extend past the log end
// offset.
func (c *check) checkProducerTables() {
	checkFiles := func(ends []kafka.Offset, suffix string, decode func([]byte, kafka.Offset) (*producer.Table, error)) {
		for _, end := range ends {
			name := logfile.FileName(end, suffix)
			b, err := vfs.ReadFile(c.fsys, path.Join(c.dir, name), logfile.WindowTableMax)
			if err == nil {
				_, err = decode(b, end)
			}
			if err == nil && end > c.next {
				err = fmt.Errorf("reflects the log up to %d, which ends at %d: %w", end, c.next, logfile.ErrContent)
			}
			if err != nil {
				c.add(KindProducers, Warning, name, 0, err)
			}
		}
	}
	checkFiles(c.inv.Windows, logfile.SuffixWindow, func(b []byte, end kafka.Offset) (*producer.Table, error) {
		t, err := producer.DecodeWindow(b, 0)
		if err == nil && t.End() != end {
			err = fmt.Errorf("ends at %d: %w", t.End(), logfile.ErrContent)
		}
		return t, err
	})
	checkFiles(c.inv.Snapshots, logfile.SuffixSnapshot, func(b []byte, end kafka.Offset) (*producer.Table, error) {
		return producer.Decode(b, end, 0)
	})
}
