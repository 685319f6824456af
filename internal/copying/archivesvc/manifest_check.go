package archivesvc

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

// foundManifests maps each partition to the manifest version that the controller has found in its own store. The
// check is needed because a leader may write to a copy of the store, such as a stale mount, or the store may have
// been rolled back to a snapshot. Each upload reads the previous manifest, so if a manifest is in the store, its
// chunks are too.
type foundManifests map[kafka.TopicIDPartition]int64

// hasLostNewest reports whether the store's listing lacks the newest restore point in the metadata, which means
// that the store is out of date.
func hasLostNewest(roll archive.Inventory, image *meta.Image) bool {
	newest := newestStored(image)
	return newest != nil && !slices.Contains(roll.Points, newest.ID)
}

// awaitFound waits for all uploads, and then checks that the controller can read their manifests. A partition with
// a missing or corrupt manifest is uploaded once more. If the check fails again, the partition is marked
// incomplete.
func (m *pointBuilder) awaitFound(ctx context.Context, a archivestore.Archive) (last *meta.Image, err error) {
	covers := m.open
	for _, isLast := range []bool{false, true} {
		m.open = map[kafka.TopicIDPartition]*archive.Coverage{}
		for id, c := range covers {
			if _, is := m.settled[id]; !is {
				m.open[id] = c
			}
		}
		if last, err = m.await(ctx); err != nil {
			return nil, err
		}
		damaged, err := m.checkManifests(ctx, a)
		if err != nil || len(damaged) == 0 {
			return last, err
		}
		for id, why := range damaged {
			p := m.settled[id]
			m.settled[id] = archive.Partition{From: p.From, To: p.From, Version: p.Version, Manifest: p.Manifest,
				Lacks: "the controller does not find its backup; do all brokers have the same store? " + why.Error()}
		}
		if !isLast {
			err = m.reupload(ctx, damaged)
		}
		if err != nil {
			return nil, err
		}
	}
	return last, nil
}

// checkManifests returns the settled partitions whose manifests are missing or corrupt. A manifest that was found
// for the previous restore point is not read again, so idle partitions cost no request.
func (m *pointBuilder) checkManifests(ctx context.Context, a archivestore.Archive) (map[kafka.TopicIDPartition]error, error) {
	unread, found := map[kafka.TopicIDPartition]archive.Object{}, foundManifests{}
	for id, p := range m.settled {
		if found[id] = p.Version; p.Manifest.Name != "" && m.k.found[id] != p.Version {
			unread[id] = p.Manifest
		}
	}
	damaged, err := a.CheckManifests(ctx, unread)
	if err != nil {
		return nil, err
	}
	for id := range damaged {
		delete(found, id)
	}
	m.k.found = found
	return damaged, nil
}

// reupload reports the manifests of the `damaged` partitions to the controller, so that the leaders upload them
// again. The restore point then waits for those partitions again.
func (m *pointBuilder) reupload(ctx context.Context, damaged map[kafka.TopicIDPartition]error) error {
	var all []controller.ManifestVersion
	var reports []controller.FoundDamage
	for id, why := range damaged {
		if d, is := archivestore.DamageOf(why); is { // Record the damage, because earlier restore points may list the same manifest.
			reports = append(reports, m.s.currentDamage(id, d))
		}
		all = append(all, controller.ManifestVersion{ID: id, Version: m.settled[id].Version})
		delete(m.settled, id)
	}
	if err := m.s.reportDamage(ctx, m.k.claim, reports...); err != nil {
		return err
	}
	for some := range slices.Chunk(all, controller.ArchiveStep) {
		if err := m.s.submit(ctx, controller.DistrustManifests{Claim: m.k.claim, Manifests: some}); err != nil {
			return err
		}
	}
	return nil
}
