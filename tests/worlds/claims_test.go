package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/restore"
	"holdfast/internal/storage/objects"
)

// beginClaims makes new clusters on the same object store try to claim the archive too early, which must be
// refused. At the end, one cluster restores everything and takes over the archive.
func beginClaims(w *world) func() {
	count := 0
	newHeir := func() *site {
		count++
		heir := w.newSite(fmt.Sprint("heir", count), 1, "archive.url", storeDir)
		heir.start()
		return heir
	}
	w.repeat("claims", 15*time.Second, func(dice *rand.Rand) {
		w.makePoint(dice)
		heir := newHeir()
		defer heir.stop()
		heir.wantClaimRefused("an empty cluster", dice)
		for range 1 + dice.IntN(2) {
			heir.restoreAndCancel(dice)
			heir.wantClaimRefused("a cluster whose restore was cancelled", dice)
		}
		w.meet("claims")
	})
	return func() { newHeir().takeOver(w.dice("last claim")) }
}

// claim runs `archive claim` and reports whether it was allowed. It uses force only against a living owner.
func (s *site) claim(dryRun bool, dice *rand.Rand) (isAllowed bool) {
	s.run("archive claim", dice, func(ctx context.Context, c *ops.Conn) error {
		_, err := s.w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Claim, DryRun: dryRun})
		if err != nil && strings.Contains(err.Error(), "still makes points") { // The claim has passed the checks of the records.
			_, err = s.w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Claim, DryRun: dryRun, Force: true})
		}
		s.w.note("operator: archive claim, dry run %t: %v", dryRun, err)
		if isAllowed = err == nil; objects.CauseOf(err) == archivecall.Refused {
			return nil
		}
		return err
	})
	return isAllowed
}

func (s *site) wantClaimRefused(who string, dice *rand.Rand) {
	if s.claim(false, dice) {
		s.w.fail("%s has claimed the archive", who)
	}
}

// restoreAndCancel starts a restore of everything and cancels it by deleting the topics. The restore may be
// refused, for example when two clusters have written to the archive.
func (s *site) restoreAndCancel(dice *rand.Rand) {
	w := s.w
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	var begun restore.Plan
	request := restore.Request{Options: archivecall.RestoreOptions{All: true, Replicas: 1, AllowIncomplete: true,
		Throttle: new(int64(100))}}
	err := s.runOnce(ctx, dice, func(ctx context.Context, c *ops.Conn) error { return w.beginRestore(ctx, c, request, &begun) })
	w.note("operator: restore all: number %d: %v", begun.Number, err)
	if begun.Number > 0 && s.claim(true, dice) {
		s.run("archive status", dice, func(ctx context.Context, c *ops.Conn) error {
			status, err := w.archiveAt(c).Status(ctx)
			if status.Restoring > 0 {
				w.fail("a claim counts the topics of a restore that runs")
			}
			return err
		})
	}
	var names []string
	w.insist("list the topics", func(ctx context.Context) error {
		topics, err := s.admin.ListTopics(ctx)
		names = topics.Names()
		return err
	})
	for _, name := range names {
		s.deleteTopic(name, oneOf(dice, keeping, purging), dice)
	}
	w.insist("the restore is cancelled", func(ctx context.Context) error {
		return s.runOnce(ctx, dice, func(ctx context.Context, c *ops.Conn) error {
			status, err := w.archiveAt(c).Status(ctx)
			if status.Restoring > 0 {
				return errors.New("it still runs")
			}
			return err
		})
	})
}

// takeOver restores everything into this cluster and claims the archive, and then makes the main cluster the owner
// again. Neither claim may lose a restore point.
func (s *site) takeOver(dice *rand.Rand) {
	w := s.w
	w.setHistory(time.Hour)
	last := w.makeCompletePoint(dice)
	var begun restore.Plan
	request := restore.Request{Options: archivecall.RestoreOptions{All: true, Replicas: 1, AllowIncomplete: true}}
	s.operate("restore all", dice, func(ctx context.Context, c *ops.Conn) error { return w.beginRestore(ctx, c, request, &begun) })
	s.awaitRestore(begun.Number, dice)
	if !s.claim(false, dice) { // The claim may be refused, for example if the point contains a partly restored topic.
		s.stop()
		return
	}
	for _, stream := range w.streams {
		s.checkRestored(begun, stream, stream.topic)
	}
	w.tried("may claim")
	s.stop()
	w.makeCompletePoint(dice)
	w.verifyPoint(last, dice)
}
