package archivestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

const (
	probeBytes = 4096
	// RetryProbesMax and CommandProbesMax limit the test objects (probes) that pile up in a store that refuses
	// deletions. A broker's retries add no probe beyond RetryProbesMax, and commands add none beyond
	// CommandProbesMax.
	RetryProbesMax   = 100
	CommandProbesMax = 1000
	// probeLife is the age after which a probe (the test object of a store check) counts as abandoned and may be
	// deleted.
	probeLife = time.Hour
	// deleteTimeout limits the deletion of probe objects, so that a store check has time left to report that only
	// deletions hang. It outlasts a lookup with one dead name server.
	deleteTimeout = 8 * time.Second
)

// Check reads the archive's marker object, and then tests put, get, list and delete on a temporary probe object. A
// failed deletion is only a warning, because backups work without deletions.
func (a Archive) Check(ctx context.Context, e env.Env, probesMax int) (warnings []string, _ error) {
	if _, err := a.Marker(ctx); err != nil {
		return nil, err
	}
	left, err := a.clearProbes(ctx, e.Clock.Now())
	if err != nil {
		return nil, err
	}
	if left >= probesMax {
		return []string{fmt.Sprintf("writing was not tried, because %d objects of earlier checks are left in %s; allow the brokers to "+
			"delete them", left, a.path(permit.ProbesDir))}, nil
	}
	name, content := probeName(e), make([]byte, probeBytes)
	e.Rand.Read(content)
	if err := a.Store.Put(ctx, a.probePath(name), content); err != nil {
		return nil, err
	}
	err = a.findProbe(ctx, name, content)
	if kept := a.deleteProbes(ctx, name); kept != nil && err == nil {
		why := objects.ErrorOf(kept) // The warning omits the probe's name, so that all brokers report the same text.
		warnings = []string{fmt.Sprintf("the store does not delete (%s), so backups go on, but it grows and erases nothing: %s",
			why.Cause, strings.ReplaceAll(why.Text, "/"+name, ""))}
	}
	return warnings, err
}

func probeName(e env.Env) string {
	return fmt.Sprintf("%d-%016x", e.Clock.Now().UnixMilli(), e.Rand.Uint64())
}

func (a Archive) probePath(name string) string { return a.path(permit.ProbesDir + "/" + name) }

func (a Archive) deleteProbes(ctx context.Context, names ...string) error {
	paths := make([]string, len(names))
	for i, name := range names {
		paths[i] = a.probePath(name)
	}
	_, err := a.Store.DeleteAll(objects.WithIdleTimeout(ctx, deleteTimeout), permit.Probes(a.ID), paths)
	return err
}

// clearProbes deletes the probe objects that earlier store checks left behind, as far as the store allows. It
// returns how many probes remain.
func (a Archive) clearProbes(ctx context.Context, now time.Time) (left int, _ error) {
	all, err := a.names(ctx, permit.ProbesDir)
	if err != nil {
		return 0, err
	}
	old := slices.DeleteFunc(slices.Sorted(slices.Values(all)), func(name string) bool {
		stamp, _, _ := strings.Cut(name, "-")
		at, err := strconv.ParseInt(stamp, 10, 64)
		return err == nil && now.Sub(time.UnixMilli(at)).Abs() < probeLife
	})
	// Delete a single probe first, so that a store that refuses deletions does not get a request for every probe.
	if len(old) == 0 || a.deleteProbes(ctx, old[0]) != nil || a.deleteProbes(ctx, old[1:]...) != nil {
		return len(all), nil
	}
	return len(all) - len(old), nil
}

// ErrNoSentinel means that no sentinel object was stored, because earlier checks have left too many undeleted
// objects in the store.
var ErrNoSentinel = errors.New("whether all brokers have the same store was not tried, because earlier checks have left too many objects")

// WithSentinel stores a temporary sentinel object, calls `check` with its name, and deletes the object. Brokers
// look for the sentinel to prove that they use the same store: a copy of the store would have the archive's marker,
// but not the sentinel.
func (a Archive) WithSentinel(ctx context.Context, e env.Env, check func(name string)) error {
	left, err := a.clearProbes(ctx, e.Clock.Now())
	if err != nil {
		return err
	}
	if left >= CommandProbesMax {
		return ErrNoSentinel
	}
	name := probeName(e)
	if err := a.Store.Put(ctx, a.probePath(name), []byte(name)); err != nil {
		return err
	}
	check(name)
	_ = a.deleteProbes(ctx, name) // Each broker's own check already warns if deletions fail.
	return nil
}

// FindSentinel returns an error unless this broker's store has the sentinel object that another broker has just
// stored with WithSentinel.
func (a Archive) FindSentinel(ctx context.Context, name string) error {
	_, err := a.get(ctx, permit.ProbesDir+"/"+name, 0, 1)
	if objects.CauseOf(err) == objects.Missing {
		return objects.Errorf(objects.NoStore, "it has another store than the broker that was asked, such as a copy or a stale mount")
	}
	return err
}

// CheckManifests reads the given manifests, and returns an error for each partition whose manifest is missing or
// corrupt.
func (a Archive) CheckManifests(ctx context.Context, all map[kafka.TopicIDPartition]archive.Object) (
	map[kafka.TopicIDPartition]error, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ids := slices.Collect(maps.Keys(all))
	damages := make([]error, len(ids))
	err := parallel.Try(len(ids), readsAtOnce, func(i int) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		_, err := a.readManifest(ctx, archive.Dir(ids[i]), all[ids[i]])
		if IsDamage(err) {
			damages[i], err = err, nil
		}
		if err != nil {
			cancel(err)
		}
		return err
	})
	if err != nil {
		return nil, context.Cause(ctx) // Return the first error; the other reads were cancelled.
	}
	damaged := map[kafka.TopicIDPartition]error{}
	for i, damage := range damages {
		if damage != nil {
			damaged[ids[i]] = damage
		}
	}
	return damaged, nil
}

func (a Archive) findProbe(ctx context.Context, name string, content []byte) error {
	const from, size = 100, 1000
	got, err := a.get(ctx, permit.ProbesDir+"/"+name, from, size)
	if err != nil {
		return err
	}
	if !bytes.Equal(got, content[from:from+size]) {
		return objects.Errorf(objects.Corrupt, "the store returns other bytes than it was given")
	}
	names, err := a.names(ctx, permit.ProbesDir)
	if err == nil && !slices.Contains(names, name) {
		return objects.Errorf(objects.Failed, "the store does not list an object that it has just taken")
	}
	return err
}
