package archivestore_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
)

// uploadFault is a failure that a test script injects into an upload.
type uploadFault int

const (
	noUploadFault uploadFault = iota
	putFails                  // storing the manifest fails
	offerIsLate
)

type leadership struct {
	topic kafka.TopicID
	epoch kafka.LeaderEpoch
}

// leader is what one broker process remembers about a partition during one leader epoch.
type leader struct {
	uploads  int
	draft    chunk
	offered  int64
	accepted *meta.Manifest // the first of this leader's manifests that the controller accepted
}

type found struct {
	archive.Orphans
	claim controller.Claim
}

func (c *cluster) leaderOf(t *meta.Topic) *leader {
	key := leadership{t.ID, t.Partitions[0].LeaderEpoch}
	if c.leaders == nil {
		c.leaders = map[leadership]*leader{}
	}
	if c.leaders[key] == nil {
		c.leaders[key] = &leader{}
	}
	return c.leaders[key]
}

// takeDraft returns the chunk left by a failed attempt at the same manifest version, or the zero chunk.
func (l *leader) takeDraft(version int64) (draft chunk) {
	if made, _ := archive.VersionOf(l.draft.name); made == version {
		draft = l.draft
	}
	l.draft = chunk{}
	return draft
}

func (e *task) offer(self *leader, command controller.OfferManifests) {
	m := command.Manifests[0]
	self.offered = max(self.offered, m.Version)
	if e.fault == offerIsLate || e.fails(10) {
		e.counts["late offer"]++
		e.late = append(e.late, func() { e.decide(e.cluster, command) })
		return
	}
	e.submit(command)
	if now := e.image.Manifest(m.ID); now != nil && *now == m && self.accepted == nil {
		self.accepted = now
	}
}

// elect restarts the broker, which starts a new leader epoch in every partition. The former leader's uploads
// continue.
func (e *task) elect() {
	b, before := e.image.Broker(1), e.leaderOf(e.image.Topics()[0])
	e.decide(e.cluster, controller.RegisterBroker{ID: 1, Incarnation: kafka.UUID{1, byte(b.Starts)}, Starts: b.Starts + 1,
		Directories: b.Directories, PreviousEpoch: b.Epoch, Features: b.Features, Endpoints: b.Endpoints})
	if e.leaderOf(e.image.Topics()[0]) == before {
		e.find("a restart has not ended a leadership")
	}
}

// tidy searches for orphaned objects and deletes those that are eligible. The model's store is never full.
func (e *task) tidy() {
	for _, t := range e.image.Topics() {
		e.search(t)
	}
	var newest int64
	for _, p := range e.image.Points() {
		if p.Stored != 0 {
			newest = p.ID.Number
		}
	}
	var ready []found
	e.found = slices.DeleteFunc(e.found, func(f found) bool {
		goes := f.MayDelete(newest, false) || e.mutant == tidyAtOnce
		if goes && f.claim == e.claimed() {
			ready = append(ready, f)
		}
		return goes
	})
	s := e.sweeper()
	for _, f := range ready {
		if s != nil && s.DeleteOrphans(ctx, f.Orphans) == nil {
			e.counts["tidied"]++
		}
	}
}

func (e *task) search(t *meta.Topic) {
	id, self, claim := partitionOf(t), e.leaderOf(t), e.claimed()
	names, err := e.store().NamesOf(ctx, id)
	x := archive.UploadKnowledge{ID: id, Epoch: t.Partitions[0].LeaderEpoch, Accepted: e.image.Manifest(id), Own: []string{self.draft.name},
		IsBusy: self.uploads > 0, Offered: self.offered}
	if self.accepted != nil && self.accepted.Version/meta.VersionsPerGeneration == claim.Generation {
		x.Accepted = self.accepted
	}
	if err == nil && x.Accepted != nil {
		x.Listed, err = e.store().NamesOfVersion(ctx, x.Accepted)
	}
	switch now, _ := e.image.Partition(id); e.mutant {
	case tidyOffered:
		x.Offered = 0
	case tidyDraft:
		x.Own = nil
	case tidyDeposed:
		x.Epoch = now.LeaderEpoch
	}
	if err != nil || !e.image.Archive().IsOwned() || claim != e.claimed() {
		return
	}
	if l := x.Orphans(names, e.image); len(l.Names) > 0 {
		e.found = append(e.found, found{l, claim})
	}
}

// Orphans of a failed upload are deleted although no restore point expires. The next leader either stays idle, or
// uploads past that version before it searches.
func TestModel_LeftoversGo(t *testing.T) {
	for _, script := range []string{"A fail, A elect", "A lose-answer, A elect, late", "A fail, A elect, A upload, A upload"} {
		m := newModel(1, "", nil)
		m.play("A upload, A point")
		before := len(m.objects)
		m.play(script)
		m.play("A tidy")
		left := len(m.objects)
		m.play("A point, A tidy")
		if gone := left + 1 - len(m.objects); left == before || gone < 2 || m.finding != "" {
			t.Errorf("%s: of %d new objects %d are gone; %s", script, left-before, gone, m.finding)
		}
	}
}
