package archivesvc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// ownID returns the id of the cluster's archive, or "" before `archive init`.
func ownID(image *meta.Image) string {
	if a := image.Archive(); a != nil {
		return a.ID
	}
	return ""
}

// prepareOwnership returns the store's reader and up-to-date metadata for `archive init` and `archive claim`.
func (s *Service) prepareOwnership(ctx context.Context) (*archivestore.Reader, *meta.Image, error) {
	r, err := s.o.Stores.Reader("")
	if err != nil {
		return nil, nil, err
	}
	image, err := s.current(ctx)
	return r, image, err
}

// initArchive implements `archive init`. If the cluster already owns an archive in this store, that archive is kept
// and checked.
func (s *Service) initArchive(ctx context.Context, call archivecall.Call, submit mirrorsvc.Submit) (answer archivecall.Reply, _ error) {
	r, image, err := s.prepareOwnership(ctx)
	if err != nil {
		return answer, err
	}
	if image.Archive().IsOwned() && !call.DryRun {
		answer.Repaired, err = s.repairOwnership(ctx, archivestore.Archive{Store: r.Store, ID: ownID(image)})
		if err != nil {
			return answer, err
		}
	}
	if answer.Archives, err = archivestore.All(ctx, r.Store); err != nil {
		return answer, err
	}
	had := image.Archive()
	isThere := slices.ContainsFunc(answer.Archives, func(m archive.Marker) bool { return m.ID == ownID(image) })
	switch {
	case isThere && had.IsOwned():
		answer.Archive = had.ID
		if answer.Checks, err = s.check(ctx, image, had.ID); err == nil {
			_, err = s.inventoryOf(ctx, archivestore.Archive{Store: r.Store, ID: had.ID}, controller.ClaimOf(had))
		}
		return answer, err
	case call.Beside:
	case had != nil && !isThere:
		return answer, objects.Errorf(objects.NoStore, "the store does not have this cluster's archive %s. %s", had.ID,
			lostClaimFix(ctx, archivestore.Archive{Store: r.Store, ID: had.ID}, image))
	case len(answer.Archives) > 0:
		return answer, refuse("the store has an archive already: %s. `holdfast archive restore --all` restores it here, `holdfast "+
			"archive claim` goes on with it, and `holdfast archive init --beside` begins another one",
			archivestore.Describe(answer.Archives))
	}
	if why := controller.TakeBlocker(image, ""); why != "" {
		return answer, refuse("%s", why)
	}
	if call.DryRun {
		answer.Checks, err = s.check(ctx, image, "")
		return answer, err
	}
	a := archivestore.Archive{Store: r.Store, ID: archive.ArchiveID(s.o.Env.Rand.Uint64())}
	if err := a.Begin(ctx, image.ClusterID(), s.clusterTime()); err != nil {
		return answer, err
	}
	if answer.Checks, err = s.check(ctx, image, a.ID); err != nil {
		return answer, err
	}
	answer.Archive = a.ID
	return answer, s.takeOwnership(ctx, a, 1, image, submit)
}

// claim implements `archive claim`: it makes this cluster the owner of an existing archive.
func (s *Service) claim(ctx context.Context, call archivecall.Call, submit mirrorsvc.Submit) (answer archivecall.Reply, _ error) {
	r, image, err := s.prepareOwnership(ctx)
	if err != nil {
		return answer, err
	}
	a, err := r.Archive(ctx, call.Choice.Archive, ownID(image))
	if err != nil {
		return answer, err
	}
	roll, err := a.Inventory(ctx)
	if err == nil {
		image, err = s.current(ctx)
	}
	if err != nil {
		return answer, err
	}
	generation := roll.Generation()
	if had := image.Archive(); had != nil && had.ID == a.ID {
		generation = max(generation, had.Generation)
		if had.IsOwned() && roll.Generation() == had.Generation && roll.Ownership(image) == meta.Owner {
			return s.claimAgain(ctx, call, a, roll, image)
		}
	}
	if answer = r.Handle(ctx, archivecall.Call{Kind: archivecall.List}, a.ID); answer.Error != nil {
		return answer, answer.Error
	}
	if err := s.judgeClaim(ctx, call, a, roll, &answer); err != nil || call.DryRun {
		return answer, err
	}
	if _, err := a.Marker(ctx); objects.CauseOf(err) == objects.NoMarker {
		if err := a.RestoreMarker(ctx, roll, image.ClusterID(), s.clusterTime()); err != nil {
			return answer, fmt.Errorf("put the marker back: %w", err)
		}
		answer.Repaired = []string{"marker"}
	}
	if answer.Checks, err = s.check(ctx, image, a.ID); err != nil {
		return answer, err
	}
	judged := roll.Unjudged()
	// Without --force, only the newest restore point was checked. The others are checked when they are due to
	// expire.
	if !call.Force {
		judged = slices.DeleteFunc(judged, func(id meta.PointID) bool { return id != roll.Points[len(roll.Points)-1] })
	}
	if err := noteJudged(ctx, a, judged, image); err != nil {
		return answer, err
	}
	return answer, s.takeOwnership(ctx, a, generation+1, image, submit)
}

// judgeClaim returns an error if the claim must be refused, and notes in `answer` what the claim would put at risk.
func (s *Service) judgeClaim(ctx context.Context, call archivecall.Call, a archivestore.Archive, roll archive.Inventory,
	answer *archivecall.Reply) error {
	image := s.o.Quorum.Image()
	if why := controller.TakeBlocker(image, a.ID); why != "" {
		return refuse("%s", why)
	}
	ctx, cancel := s.withTimeout(ctx, claimCheckTimeout(call))
	defer cancel()
	isAlive, doubt := s.judgeOwner(ctx, a, roll, image)
	carried, unreadable := checkCarried(ctx, a, image)
	if answer.OwnerWarning, answer.Carried = doubt, carried; call.Force {
		answer.Lacking, _ = s.checkRestored(ctx, a, roll.Points, image) // A forced claim only reports what it gives up.
		answer.Lacking = append(answer.Lacking, unreadable.partitions...)
		return nil
	}
	var err error
	if answer.Lacking, err = s.checkRestored(ctx, a, roll.Points, image); err != nil {
		return err
	}
	if isAlive {
		return refuse("%s. A claim would stop its backups. In a drill, leave its archive alone. Otherwise stop that cluster and "+
			"repeat the claim when its next points have failed to appear, or claim with --force", doubt)
	}
	return unreadable.err
}

// claimCheckTimeout returns the time limit for checking that the cluster has the archive's records. A forced claim
// gets less, to leave time for the claim itself: its check only reports which records are abandoned.
func claimCheckTimeout(call archivecall.Call) time.Duration {
	if call.Force {
		return requestTimeout / 2
	}
	return handleTimeout
}

// checkRestored returns an error if the cluster lacks records of the newest restore point, or has a shorter
// archive.history.ms than that point. It also returns the partitions that lack records although their topic exists
// here.
func (s *Service) checkRestored(ctx context.Context, a archivestore.Archive, points []meta.PointID,
	image *meta.Image) ([]archivecall.PartitionError, error) {
	if len(points) == 0 {
		return nil, nil
	}
	newest, lacking, err := s.checkHasPoint(ctx, a, points, image)
	if err != nil {
		return lacking, err
	}
	key, _ := config.BrokerKey(config.ArchiveHistoryKey)
	history, err := strconv.ParseInt(cmp.Or(newest.Body.Settings[key.Name], key.Default), 10, 64)
	if here := s.o.Broker.Settings().Archive.History.Milliseconds(); err != nil || here < history {
		return nil, refuse("the archive's points were kept for longer than this cluster would keep them. Run `%s` first, or shorten that "+
			"with --force", shell.Holdfast("cluster config set", fmt.Sprint(config.ArchiveHistoryKey, "=", history)))
	}
	return nil, nil
}

// checkHasPoint returns an error if the cluster lacks topics, records or schemas of the last restore point in
// `points`. Claiming the archive would let the backup of that data expire.
func (s *Service) checkHasPoint(ctx context.Context, a archivestore.Archive, points []meta.PointID,
	image *meta.Image) (*archive.Point, []archivecall.PartitionError, error) {
	id := points[len(points)-1]
	point, err := a.Point(ctx, id)
	if err == nil {
		err = widenIncomplete(ctx, a, point, points[:len(points)-1], image)
	}
	if err != nil {
		return nil, nil, refuse("which topics the archive has is not known: %v. Put the point back if you can. Otherwise restore all "+
			"that the other points have, and give the rest up with --force", err)
	}
	h, chosen := s.localTopicsOf(ctx, image), &archivestore.ChosenPoint{Archive: a, ID: id, Point: point}
	if err := h.checkTopics(ctx, chosen); err != nil {
		return nil, nil, err
	}
	lacking := h.missingRecords(ctx, chosen)
	if len(lacking) == 0 || s.o.Faults.Plants(s.o.Faults.HalfCopyCounts) {
		return point, nil, s.checkSchemas(ctx, chosen)
	}
	first, cause := lacking[0], archivecall.Retriable
	if i := slices.IndexFunc(lacking, func(n archivecall.PartitionError) bool { return n.Cause != archivecall.Retriable }); i >= 0 {
		first, cause = lacking[i], archivecall.Refused
	}
	restore := shell.Holdfast("archive restore").With("--point", id, "--topic", first.Topic, "--as", "NAME")
	if !point.IsComplete() {
		restore = restore.With("--allow-incomplete")
	}
	return nil, lacking[:min(len(lacking), archivecall.ItemsMax)], objects.Errorf(cause, "point %s has records in %s that "+
		"new points would lack, such as %.300s-%d: %s. A claim would let them expire. Restore those topics first, as with `%s`, "+
		"or give the records up with --force",
		id, units.Plural(len(lacking), "partition"), first.Topic, first.Partition, first.Text, restore)
}

func (h localTopics) checkTopics(ctx context.Context, point *archivestore.ChosenPoint) error {
	const fix = "Restore them from a complete point and to their end, with `holdfast archive restore`, or give them up with --force"
	const counted = "A copy that is partial or deleted does not count, nor a mirror that is behind the point"
	lacked, err := h.missingTopics(ctx, point)
	switch had := h.image.Archive(); {
	case err != nil:
		return refuse("which topics the archive has is not known: %v. %s", err, fix)
	case len(lacked) == 0:
		return nil
	case had != nil && had.ID == point.Archive.ID && point.ID.Generation > had.Generation:
		return refuse("point %s is of the cluster that has claimed the archive since, and this one lacks %d of its topics, such as its "+
			"%.300s. If that was a drill, stop it, and give its copies up with --force. Otherwise restore them here under other "+
			"names first", point.ID, len(lacked), lacked[0])
	}
	return refuse("this cluster lacks %d of the topics in point %s, such as %.300s, and a claim would let their backup expire. %s. %s",
		len(lacked), point.ID, lacked[0], counted, fix)
}

// takeOwnership makes this cluster the archive's owner. It writes the claim to the store before updating the
// metadata, so that the previous owner stops before this cluster starts.
func (s *Service) takeOwnership(ctx context.Context, a archivestore.Archive, generation int64, image *meta.Image,
	submit mirrorsvc.Submit) error {
	command := controller.TakeArchive{Claim: controller.Claim{Archive: a.ID, Generation: generation},
		Random: archive.Random(s.o.Env.Rand.Uint64()), At: s.clusterTime()}
	if had := image.Archive(); had != nil {
		command.Replaces = controller.ClaimOf(had)
	}
	if err := a.PutOwnership(ctx, archive.KindClaim, generation, command.Random, image.ClusterID()); err != nil {
		return err
	}
	_, err := submit(ctx, command)
	return err
}

// check makes every unfenced broker and controller test the archive `id`, or only the store if `id` is empty. A
// fenced member gets a warning instead. It returns all results, and the error of the first member that failed.
func (s *Service) check(ctx context.Context, image *meta.Image, id string) (all []archivecall.CheckResult, _ error) {
	call := archivecall.Call{Kind: archivecall.CheckLocal, Choice: archivecall.Choice{Archive: id}}
	a, failed := s.o.Stores.Archive("", id)
	if failed == nil && id != "" {
		bounded, cancel := s.withTimeout(ctx, requestTimeout+requestTimeout/4)
		defer cancel()
		failed = a.WithSentinel(bounded, s.o.Env, func(name string) {
			call.Sentinel = name
			all = s.checkOnAll(ctx, image, call)
		})
	}
	if all == nil { // The sentinel object was not stored. Run the checks anyway, because their errors are more specific.
		all = s.checkOnAll(ctx, image, call)
	}
	if errors.Is(failed, archivestore.ErrNoSentinel) {
		for i := range all {
			all[i].Warnings = append(all[i].Warnings, failed.Error())
		}
		failed = nil
	}
	for _, c := range all {
		if c.Error != nil {
			return all, fmt.Errorf("broker %d cannot use the store: %w", c.Broker, c.Error)
		}
	}
	return all, failed
}

func (s *Service) checkOnAll(ctx context.Context, image *meta.Image, call archivecall.Call) (all []archivecall.CheckResult) {
	members := map[kafka.BrokerID]*meta.Broker{}
	for _, b := range image.Brokers() {
		members[b.ID] = b
	}
	var mu sync.Mutex
	parallel.Entries(members, func(to kafka.BrokerID, b *meta.Broker) {
		checked := archivecall.CheckResult{Broker: to, Warnings: []string{"it is down, and was not asked; check again when it is back"}}
		if !b.Fenced {
			answer := s.call(ctx, to, call)
			if checked = (archivecall.CheckResult{Broker: to, Error: answer.Error}); len(answer.Checks) == 1 {
				checked = answer.Checks[0]
			}
		}
		mu.Lock()
		defer mu.Unlock()
		all = append(all, checked)
	})
	slices.SortFunc(all, func(x, y archivecall.CheckResult) int { return cmp.Compare(x.Broker, y.Broker) })
	return all
}

// checkLocal tests this broker's access to the store. If the archive `id` is empty, the test only reads.
func (s *Service) checkLocal(ctx context.Context, id, sentinel string) archivecall.CheckResult {
	ctx, cancel := s.withTimeout(ctx, checkLimit)
	defer cancel()
	settings, _ := s.o.Stores.Config.Archive.Store("")
	checked := archivecall.CheckResult{Broker: s.o.Self, URL: settings.URL}
	a, err := s.o.Stores.Archive("", id)
	// Look for the sentinel first, because a hanging deletion in the check may use up the timeout.
	if err == nil && sentinel != "" {
		err = a.FindSentinel(ctx, sentinel)
	}
	switch {
	case err != nil:
	case id == "":
		_, err = archivestore.All(ctx, a.Store)
	default:
		checked.Warnings, err = a.Check(ctx, s.o.Env, archivestore.CommandProbesMax)
	}
	if checked.Error = objects.ErrorOf(err); err == nil {
		checked.Warnings = append(checked.Warnings, a.Store.(objects.Warner).Warnings(ctx, id)...)
		s.lifecycle.readSoon()
	}
	return checked
}

// sharesDisk reports whether the store is a directory on the same disk as the broker's data directory.
func (s *Service) sharesDisk(ctx context.Context) bool {
	settings, _ := s.o.Stores.Config.Archive.Store("")
	r, err := s.o.Stores.Reader("")
	return err == nil && settings.Directory != "" && slices.Contains(r.Store.(objects.Warner).Warnings(ctx, ""), objects.SharesDisk)
}
