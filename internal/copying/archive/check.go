package archive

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

	"holdfast/internal/copying/catalog"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

const (
	probeBytes = 4096
	// A store that refuses deletions collects probes. Brokers add none beyond RetryProbesMax, and commands none beyond CommandProbesMax.
	RetryProbesMax   = 100
	CommandProbesMax = 1000
	// probeLife is the age at which a probe is no longer in use.
	probeLife = time.Hour
	// deletePatience leaves a check the time to say that only deletions hang.
	deletePatience = 5 * time.Second
)

// Check finds the marker, and tries all four operations on an object of its own. Backups need no deletion, so its failure is only
// a warning.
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
		why := objects.ErrorOf(kept) // without the probe's name, brokers say the same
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
	_, err := a.Store.DeleteAll(objects.Impatient(ctx, deletePatience), permit.Probes(a.ID), paths)
	return err
}

// clearProbes deletes those that earlier checks have left, as far as the store allows, and counts the rest.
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
	// One goes first, so that a store which refuses is not asked for each.
	if len(old) == 0 || a.deleteProbes(ctx, old[0]) != nil || a.deleteProbes(ctx, old[1:]...) != nil {
		return len(all), nil
	}
	return len(all) - len(old), nil
}

// ErrNoWitness is that of a store in which no further probe is stored.
var ErrNoWitness = errors.New("whether all brokers have the same store was not tried, because earlier checks have left too many objects")

// WithWitness stores an object for as long as others look for it. A copy of the store has the marker, too, but not that.
func (a Archive) WithWitness(ctx context.Context, e env.Env, look func(name string)) error {
	left, err := a.clearProbes(ctx, e.Clock.Now())
	if err != nil {
		return err
	}
	if left >= CommandProbesMax {
		return ErrNoWitness
	}
	name := probeName(e)
	if err := a.Store.Put(ctx, a.probePath(name), []byte(name)); err != nil {
		return err
	}
	look(name)
	_ = a.deleteProbes(ctx, name) // the check of each broker warns of a store that does not delete
	return nil
}

// FindWitness looks for it.
func (a Archive) FindWitness(ctx context.Context, name string) error {
	_, err := a.get(ctx, permit.ProbesDir+"/"+name, 0, 1)
	if objects.CauseOf(err) == objects.Missing {
		return objects.Errorf(objects.NoStore, "it has another store than the broker that was asked, such as a copy or a stale mount")
	}
	return err
}

// FindManifests reads them, and returns the errors of those that are damaged.
func (a Archive) FindManifests(ctx context.Context, all map[kafka.TopicIDPartition]catalog.Object) (
	map[kafka.TopicIDPartition]error, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ids := slices.Collect(maps.Keys(all))
	damages := make([]error, len(ids))
	err := each(len(ids), func(i int) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		_, err := a.listing(ctx, catalog.Dir(ids[i]), all[ids[i]])
		if IsDamage(err) {
			damages[i], err = err, nil
		}
		if err != nil {
			cancel(err)
		}
		return err
	})
	if err != nil {
		return nil, context.Cause(ctx) // the first: the others were cut off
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
