package logs

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/locks"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logcheck"
	"holdfast/internal/storage/logfile"
)

func (a *app) logCommand() *cobra.Command {
	var running bool
	check := &cobra.Command{Use: "check FILE|DIR...", Short: "Verify segments, indexes and checksums of a stopped broker",
		Args: command.ArgRange(1, command.Unlimited),
		Long: `Verify stored data: the checksums of all batches, offsets, indexes, sidecars, producer
tables, and the journal and metadata of the data directory. Nothing is changed. DIR is a data
directory or the directory of one partition; FILE is one .log file. Stop the broker
first, because it writes to these files.

An incomplete end of a recent segment is a warning if the next start can repair it from
the journal, and a fault if it cannot. The exit status is 10 if stored bytes are wrong or
missing.`,
		Example: "  holdfast log check ~/.local/share/holdfast/dev\n  holdfast log check /var/lib/holdfast/orders-0 -O json",
		RunE:    command.Run(func(_ *cobra.Command, args []string) error { return a.checkLogs(args, running) })}
	check.Flags().BoolVar(&running, "while-running", false, "check a directory that a broker is using; data that it is writing may look incomplete")
	a.OutputFlag(check)
	var o dumpOptions
	dump := &cobra.Command{Use: "dump FILE|DIR...", Short: "Print the batches of segments", Args: command.ArgRange(1, command.Unlimited),
		Long: "The newest small batches may be only in the broker's journal, and are then left out. They reach\n" +
			"their segments within 30 s, at an orderly stop, or when the broker opens the log after a crash.\n" +
			"A -stray or -damaged directory has them in its folder journal, which is printed too, and can\n" +
			"repeat batches.\n\n" +
			"A marker says whether it commits or aborts, and which offsets its transaction spans. A segment's\n" +
			"transaction index lists what was aborted, each producer's first marker, and what is open at its end.",
		Example: "  holdfast log dump orders-0/00000000000000000000.log\n  holdfast log dump orders-0 --records -O jsonl | jq -r '.records[].value'",
		RunE:    command.Run(func(_ *cobra.Command, args []string) error { return a.dumpLogs(args, o) })}
	f := dump.Flags()
	f.BoolVarP(&o.records, "records", "r", false, "print the records, too")
	f.Int64VarP(&o.from, "offset", "o", 0, "start with the batch that contains this offset")
	f.Int64VarP(&o.number, "num", "n", 0, "stop after this many batches of each file; 0 is no limit")
	f.BoolVar(&o.indexes, "transactions", false, "print the transaction index of each segment, not its batches")
	for _, other := range []string{"records", "offset", "num"} {
		dump.MarkFlagsMutuallyExclusive("transactions", other)
	}
	a.OutputFlag(dump)
	return command.Parent("log", "Check and print the files of a broker", nil, check, dump)
}

const segmentSuffix = ".log"

// segmentName also takes the bytes that a recovery has set aside, whose names end with their position.
var segmentName = regexp.MustCompile(`\.log(\.\d+)?$`)

// ownSegmentName matches the names that a broker gives such files. Other files end in .log too, such as the audit log.
var ownSegmentName = regexp.MustCompile(`^\d{20}.*\.log(\.\d+)?$`)

// place is a partition's directory, or one segment file of it.
type place struct {
	dir  string
	file string // empty: the whole directory
}

// places finds the partitions in what was named: segments, partition
// directories, data directories. isOfLog tells by a file's name that its directory is a partition's.
func places(fsys vfs.FS, names []string, isOfLog func(name string) bool) ([]place, error) {
	const depth = 2 // a data directory, and a directory of several of them
	var found []place
	for _, name := range names {
		st, err := fsys.Stat(name)
		if err != nil {
			return nil, err
		}
		if !st.IsDir {
			if !segmentName.MatchString(name) {
				return nil, failure.Usagef("%s is not a segment: its name does not end in %s", name, segmentSuffix)
			}
			found = append(found, place{dir: path.Dir(name), file: path.Base(name)})
			continue
		}
		before := len(found)
		level := []string{name}
		for d := 0; d <= depth && len(level) > 0; d++ {
			var deeper []string
			for _, dir := range level {
				entries, err := fsys.ReadDir(dir)
				if err != nil {
					return nil, err
				}
				if slices.ContainsFunc(entries, func(e vfs.DirEntry) bool { return !e.IsDir && isOfLog(e.Name) }) {
					found = append(found, place{dir: dir})
					continue
				}
				for _, e := range entries {
					if e.IsDir && e.Name != datadir.KeptName { // no logs: read by their own names
						deeper = append(deeper, path.Join(dir, e.Name))
					}
				}
			}
			level = deeper
		}
		if len(found) == before {
			return nil, fmt.Errorf("%s contains no segment", name)
		}
	}
	return found, nil
}

type checkedLog struct {
	Dir      string           `json:"dir"`
	Faults   int              `json:"faults"`
	Warnings int              `json:"warnings"`
	Findings []checkedFinding `json:"findings"`
	Error    string           `json:"error,omitempty"`
}

type checkedFinding struct {
	Severity string `json:"severity"`
	Kind     string `json:"kind"`
	File     string `json:"file"`
	Position int64  `json:"position"`
	Offset   int64  `json:"offset"` // -1: none is concerned
	Cause    string `json:"cause"`
}

func (a *app) checkLogs(names []string, running bool) error {
	fsys := vfs.OS{}
	names = slices.Clone(names)
	for i := range names { // what lies beside a partition counts too
		if whole, err := filepath.Abs(names[i]); err == nil {
			names[i] = whole
		}
	}
	// A log whose segments were all deleted still has its identity.
	list, err := places(fsys, names, func(name string) bool { return ownSegmentName.MatchString(name) || name == logfile.NameIdentity })
	if err != nil {
		return fmt.Errorf("log check: %w", err)
	}
	for _, p := range list {
		if dir := locks.HeldIn(p.dir); dir != "" && !running {
			return failure.WithFix(fmt.Errorf("log check: %s is in use by %s, which writes there while it runs", dir, locks.HolderText(dir)),
				"Stop that broker first (Ctrl-C or SIGTERM), or check a snapshot of the directory.\n--while-running checks it anyway; then ignore an incomplete end of a newest segment.")
		}
	}
	var all []checkedLog
	var rows []any
	faults, warnings, unread := 0, 0, 0
	add := func(c checkedLog) {
		faults, warnings = faults+c.Faults, warnings+c.Warnings
		if c.Error != "" {
			unread++
		}
		all, rows = append(all, c), append(rows, c)
	}
	starts := starts{fsys: fsys, off: running, known: make(map[string]*datadir.Rehearsal)}
	for i, p := range list {
		a.logProgress("checking", i, len(list), p.dir)
		if broken := starts.read(path.Dir(p.dir)); len(broken.Findings) > 0 || broken.Error != "" {
			add(broken)
		}
		c := checkPlace(fsys, p)
		if p.file == "" {
			starts.rehearse(p.dir, &c)
		}
		add(c)
	}
	a.logProgress("", len(list), len(list), "")
	err = a.Print(command.Listing{Value: all, Rows: rows, Text: func(bool) error {
		for _, c := range all {
			for _, f := range c.Findings {
				fmt.Fprintf(a.Streams.Out, "%s: %s: %s at %d: %s\n", f.Severity, f.Kind, f.File, f.Position, f.Cause)
			}
			if c.Error != "" {
				a.Talk("error: %s: %s", c.Dir, c.Error)
			}
		}
		return nil
	}})
	if err != nil {
		return err
	}
	a.Talk("checked %d, faults %d, warnings %d, not readable %d", len(all), faults, warnings, unread)
	switch {
	case faults > 0:
		return command.Exit(command.ExitBad)
	case unread > 0:
		return command.Exit(command.ExitUnknown)
	}
	return nil
}

func checkPlace(fsys vfs.FS, p place) checkedLog {
	c := checkedLog{Dir: path.Join(p.dir, p.file), Findings: []checkedFinding{}}
	var err error
	if p.file != "" {
		err = checkSegment(fsys, c.Dir, c.add)
	} else {
		err = logcheck.Check(fsys, p.dir, c.add)
	}
	if err != nil && !errors.Is(err, log.ErrUnfinished) {
		c.Error = err.Error()
	}
	return c
}

// starts knows what the next start of the data directories will find in their journals.
type starts struct {
	fsys  vfs.FS
	off   bool // a broker has the directory: what its journal holds changes
	known map[string]*datadir.Rehearsal
}

// read reads the journal of a data directory once, and returns what is wrong with the
// directory as a whole.
func (s *starts) read(dir string) checkedLog {
	c := checkedLog{Dir: dir}
	if _, done := s.known[dir]; done || s.off || !datadir.IsDataDir(s.fsys, dir) {
		return c
	}
	r, err := datadir.Rehearse(s.fsys, dir)
	s.known[dir] = r
	if err != nil {
		c.note(logcheck.Fault, checkedFinding{Kind: "journal", File: dir, Offset: -1, Cause: err.Error()})
		return c
	}
	s.checkMetadata(dir, r, &c)
	missing, certain, err := r.Missing()
	if err != nil {
		c.Error = err.Error()
	}
	for _, key := range missing {
		severity, cause := logcheck.Fault, fmt.Sprintf(
			"partition %d of the topic with the id %s contained acknowledged data, but its directory is missing", key.Partition,
			key.TopicID)
		if !certain {
			severity, cause = logcheck.Warning, cause+"; this is harmless if it was deleted or moved shortly before the broker was killed"
		}
		c.note(severity, checkedFinding{Kind: "missing", File: dir, Offset: -1, Cause: cause})
	}
	return c
}

// checkMetadata adds why the next start would refuse the metadata of a data directory.
func (s *starts) checkMetadata(dir string, r *datadir.Rehearsal, c *checkedLog) {
	id, err := r.Identity()
	if err == nil && id.Founded && id.Replaces.IsZero() && id.Recovering == "" {
		err = quorum.Rehearse(quorum.Options{Env: env.Env{FS: s.fsys, Clock: clock.Real{}}, Dir: dir, Self: id.NodeID,
			ClusterID: id.ClusterID, DirectoryID: id.DirectoryID})
	}
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
		c.Error = err.Error()
	} else if err != nil {
		c.note(logcheck.Fault, checkedFinding{Kind: "metadata", File: dir, Offset: -1, Cause: err.Error()})
	}
}

// rehearse adds why the next start would refuse a log.
func (s *starts) rehearse(dir string, c *checkedLog) {
	r := s.known[path.Dir(dir)]
	if r == nil {
		return
	}
	_, err := r.Log(dir)
	if rot, ok := errors.AsType[*log.CorruptionError](err); ok {
		c.note(logcheck.Fault, checkedFinding{Kind: "next start", File: rot.File, Position: rot.Position, Offset: int64(rot.Offset),
			Cause: err.Error()})
	}
}

func (c *checkedLog) add(f logcheck.Finding) {
	c.note(f.Severity, checkedFinding{Kind: f.Kind.String(), File: f.File, Position: f.Position, Offset: int64(f.Offset), Cause: f.Cause.Error()})
}

func (c *checkedLog) note(severity logcheck.Severity, f checkedFinding) {
	switch severity {
	case logcheck.Fault:
		c.Faults++
	case logcheck.Warning:
		c.Warnings++
	}
	f.Severity = severity.String()
	c.Findings = append(c.Findings, f)
}

// logProgress shows on a terminal which of many directories is looked at.
func (a *app) logProgress(what string, i, n int, name string) {
	if !a.Streams.ErrTTY || n < 2 {
		return
	}
	fmt.Fprint(command.Verbatim(a.Streams.Err), "\r\x1b[K")
	if what != "" {
		fmt.Fprintf(a.Streams.Err, "%s %d of %d: %s", what, i+1, n, name)
	}
}

// segments are the segment files of a place, in order.
func (p place) segments(fsys vfs.FS) ([]string, error) {
	if p.file != "" {
		return []string{path.Join(p.dir, p.file)}, nil
	}
	if files, err := logfile.SegmentFiles(fsys, p.dir); err == nil && len(files) > 0 {
		return files, nil
	}
	entries, err := fsys.ReadDir(p.dir) // what is damaged is printed as far as it can be read
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		return nil, err
	}
	var files []string
	for _, e := range entries {
		if !e.IsDir && segmentName.MatchString(e.Name) {
			files = append(files, path.Join(p.dir, e.Name))
		}
	}
	return files, nil
}
