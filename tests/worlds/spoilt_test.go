package worlds_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

const (
	scrubInterval = 10 * time.Second
	// namedWithin is the time within which damage must be reported. It covers the scrub interval, two scrubs, and
	// an archive claim that an earlier fault may have made necessary.
	namedWithin = time.Minute
	// unreadableDelay is added for each object whose reads fail. A broker tries such an object for a minute before it
	// counts as damaged, and the scrubbing broker, the controller and the leader may do so one after another.
	unreadableDelay = 3 * time.Minute
)

// ReadDir lists a directory without the objects that a fault hides.
func (s *store) ReadDir(dir string) ([]vfs.DirEntry, error) {
	entries, err := s.Mem.ReadDir(dir)
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(entries, func(e vfs.DirEntry) bool { return s.unlisted[path.Join(dir, e.Name)] }), err
}

func (s *store) list(name string, isListed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unlisted[name] = !isListed
}

// hasSpoilt reports whether a fault has ever damaged an object whose name has the suffix.
func (s *store) hasSpoilt(suffix string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.spoilt, func(name string) bool { return strings.HasSuffix(name, suffix) })
}

func (s *store) objects(kind string) (names []string) {
	for dirs := []string{storeDir}; len(dirs) > 0; dirs = dirs[1:] {
		entries, _ := s.Mem.ReadDir(dirs[0]) // The directory may just have been deleted.
		for _, e := range entries {
			if name := path.Join(dirs[0], e.Name); e.IsDir {
				dirs = append(dirs, name)
			} else if strings.HasSuffix(name, "."+kind) {
				names = append(names, name)
			}
		}
	}
	return names
}

// spoilObjects damages archive objects. The fault lasts until the damage is reported and a verified restore point
// has followed, and then the objects are put back.
func spoilObjects(w *world, b faultTarget) func() {
	var putBacks, onlyCopies []func()
	for range 1 + b.dice.IntN(3) {
		names := w.store.objects(oneOf(b.dice, "chunk", "chunk", "chunk", "manifest", "point"))
		if names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(w.store.spoilt, name) }); len(names) > 0 {
			name, list := oneOf(b.dice, names...), &putBacks
			if w.tiering != nil && !strings.HasSuffix(name, ".point") { // The operator may tier almost any topic.
				list = &onlyCopies
			}
			*list = append(*list, w.spoil(name, oneOf(b.dice, "loses", "empties", "alters", "cannot read", "hides"), b.dice))
		}
	}
	began := time.Now()
	return func() {
		// The operator may have stopped a broker, and a partition without a leader makes restore points incomplete.
		w.main.startMissing()
		w.awaitArchive("each point that is called complete can be read", began, b.dice, w.findsNoSecretDamage)
		for _, putBack := range onlyCopies { // No broker can upload evicted records again.
			putBack()
		}
		w.awaitVerifiedPoint(time.Now(), b.dice)
		w.putBack(putBacks, b.dice)
	}
}

// putBack restores the damaged objects, and waits until the cluster has noticed that.
func (w *world) putBack(putBacks []func(), dice *rand.Rand) {
	for _, putBack := range putBacks {
		putBack()
	}
	w.awaitArchive("no point is called damaged", time.Now(), dice, func(ctx context.Context, c *ops.Conn) error {
		status, err := ops.Archive(ctx, c)
		if err == nil && status.Reading != nil && status.Reading.DamageCount > 0 {
			return fmt.Errorf("%v", status.Reading.Damage)
		}
		return err
	})
}

func (w *world) spoil(name, how string, dice *rand.Rand) (putBack func()) {
	s := w.store
	content, err := vfs.ReadFile(s.Mem, name, 1<<30)
	if err != nil { // The object has expired.
		return nothing
	}
	s.mu.Lock()
	s.spoilt = append(s.spoilt, name)
	s.mu.Unlock()
	switch w.note("the store %s %s", how, name); how {
	case "cannot read":
		heal := s.Inject(vfs.Fault{Op: vfs.OpRead, Path: name})
		s.unreadable.Add(1)
		return func() {
			heal()
			s.unreadable.Add(-1)
		}
	case "hides":
		s.list(name, false)
		return func() { s.list(name, true) }
	case "loses":
		err = s.Remove(name)
	case "empties":
		err = s.overwrite(name, nil)
	default:
		err = s.FlipBit(name, dice.Int64N(int64(len(content))))
	}
	if !errors.Is(err, fs.ErrNotExist) {
		w.must(err)
	}
	return func() {
		// The object's topic may have been purged.
		if err := s.overwrite(name, content); !errors.Is(err, fs.ErrNotExist) {
			w.must(err)
		}
	}
}

// overwrite replaces an object. It retries, because delayUploads makes renames fail for some seconds at any time, even
// during a fault that runs alone.
func (s *store) overwrite(name string, content []byte) error {
	for began := time.Now(); ; <-time.After(100 * time.Millisecond) {
		if err := vfs.WritePrivateFile(s.Mem, name, content); !errors.Is(err, syscall.EIO) || time.Since(began) > namedWithin {
			return err
		}
	}
}

// awaitArchive retries `holds` until it succeeds. Unlike insist, its time limit also runs during a fault.
func (w *world) awaitArchive(what string, since time.Time, dice *rand.Rand, holds command) {
	limit := namedWithin + time.Duration(w.store.unreadable.Load())*unreadableDelay
	for ; ; <-time.After(time.Second) {
		ctx, cancel := context.WithTimeout(context.Background(), namedWithin)
		err := w.main.runOnce(ctx, dice, holds)
		cancel()
		if err == nil {
			return
		}
		if w.note("not yet: %s: %v", what, err); time.Since(since) > limit {
			w.fail("not within %v: %s: %v", limit, what, err)
		}
	}
}

// findsNoSecretDamage checks that the newest points reported as complete are readable. It reads the object store
// directly, because a verification by the cluster would reveal the damage to the cluster.
func (w *world) findsNoSecretDamage(ctx context.Context, c *ops.Conn) error {
	answer, err := w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.List})
	for _, p := range answer.Points[max(0, len(answer.Points)-pointsTried):] {
		if err == nil && p.Error == nil && archivestatus.StateText(p.Head, p.Health) == "complete" {
			err = w.readAlone(ctx, p.Point)
		}
	}
	return err
}

// pointsTried limits how many restore points are read, which bounds the run time of a world with a long history.
const pointsTried = 6

// withoutRetries is a store in which an object counts as damaged after one failed read, so that a check sees the
// store of one moment.
type withoutRetries struct{ objects.Store }

func (s withoutRetries) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	content, err := s.Store.Get(ctx, name, from, most)
	if objects.CauseOf(err) == objects.Failed {
		err = objects.Errorf(objects.Failing, "%v", err)
	}
	return content, err
}

func (w *world) readAlone(ctx context.Context, point string) error {
	store := objects.NewGuard(objects.Directory{FS: w.store.Mem, Root: storeDir}, clock.Real{})
	reader := archivestore.Reader{Store: withoutRetries{store}, Clock: clock.Real{}}
	for call := (archivecall.Call{Kind: archivecall.Verify, Choice: archivecall.Choice{Point: point}}); ; {
		a := reader.Handle(ctx, call, "")
		switch call.Position = a.Verified.Next; {
		case a.Error != nil && a.Error.Cause == archivecall.Refused: // The restore point has expired.
			return nil
		case a.Error != nil:
			return fmt.Errorf("point %s: %w", point, a.Error)
		case len(a.Verified.Damaged) > 0:
			return fmt.Errorf("point %s has %v", point, a.Verified.Damaged)
		case a.Verified.Done:
			w.tried("complete, beside damage")
			return nil
		}
	}
}

// awaitVerifiedPoint waits for a verified restore point that began after the given time and can be read.
func (w *world) awaitVerifiedPoint(after time.Time, dice *rand.Rand) {
	w.awaitArchive("a sound point follows", after, dice, func(ctx context.Context, c *ops.Conn) error {
		answer, err := w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.List})
		for _, p := range slices.Backward(answer.Points) {
			if p.Health != nil && p.Health.Verdict == archivecall.VerdictVerified && timeOf(p.Began).After(after) {
				return w.tryVerified(ctx, c, p.Point)
			}
		}
		return errors.Join(err, errors.New("there is none"))
	})
}

// tryVerified checks that a verified restore point is readable. The point may lack only topics that are being
// restored, because those restores may be waiting for the damaged objects.
func (w *world) tryVerified(ctx context.Context, c *ops.Conn, point string) error {
	answer, err := w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Show, Choice: archivecall.Choice{Point: point}})
	for _, t := range answer.Topics {
		if t.IsIncomplete() && !t.IsBeingRestored() {
			return fmt.Errorf("point %s lacks records of %s", point, t.Name)
		}
	}
	if err = cmp.Or(err, w.readAlone(ctx, point)); err == nil {
		w.tried("sound")
	}
	return err
}

// refuseDeletions makes the object store reject deletions. The fault lasts until a verified restore point has been
// made despite it.
func refuseDeletions(w *world, b faultTarget) func() {
	heal := w.store.Inject(vfs.Fault{Op: vfs.OpRemove, Err: fs.ErrPermission})
	return func() {
		w.main.startMissing()
		w.awaitVerifiedPoint(time.Now(), b.dice)
		heal()
	}
}
