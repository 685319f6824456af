package quorum

import (
	"path"
	"slices"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// oldCluster is three voters whose metadata is one level below meta.MinServingLevel.
type oldCluster struct {
	cluster
	t *testing.T
}

func newOldCluster(t *testing.T) *oldCluster {
	c := &oldCluster{t: t, cluster: cluster{images: map[kafka.Offset]string{}}}
	for id := range clusterSize {
		s := &seat{id: id, g: env.NewTest(uint64(id))}
		c.members = append(c.members, s)
		o := c.options(s)
		o.Level = meta.MinServingLevel - 1
		dir := path.Join(o.Dir, StateDirectory)
		must(t, s.g.FS.MkdirAll(dir), s.g.FS.SyncDir("."))
		_, err := found(o, dir, seatMembers())
		must(t, err)
		must(t, c.start(s))
	}
	return c
}

func (c *oldCluster) allowMigration(s *seat) {
	settings := *defaultConfig
	settings.Migrate = true
	s.core.o.Config = &settings
}

// exchange delivers the messages that are under way to the members that are up, but not the answers.
func (c *oldCluster) exchange() {
	messages := c.wire
	c.wire = nil
	for _, m := range messages {
		if to := c.members[m.To-1].core; to != nil {
			decoded, err := decodeMail(m.Bytes)
			must(c.t, err)
			to.take(decoded)
			must(c.t, to.settle())
		}
	}
}

// run lets twenty seconds pass, and returns the leader or nil.
func (c *oldCluster) run() *seat {
	for range 200 {
		for _, s := range c.members {
			if s.core != nil {
				must(c.t, s.core.tick(), s.core.settle())
			}
		}
		for len(c.wire) > 0 {
			c.exchange()
		}
	}
	for _, s := range c.members {
		if s.core != nil && s.core.leading {
			return s
		}
	}
	return nil
}

func (c *oldCluster) raiseLevel(leader *seat) {
	leader.core.propose(slices.Values([]*submission{newSubmission(controller.FinalizeLevel{Level: meta.MinServingLevel})}))
	must(c.t, leader.core.settle())
}

func TestOldMetadata_NobodyCampaignsOrTakesOver(t *testing.T) {
	c := newOldCluster(t)
	if leader := c.run(); leader != nil {
		t.Fatalf("member %d leads", leader.id)
	}
	first := c.members[0]
	c.allowMigration(first)
	if leader := c.run(); leader != first {
		t.Fatalf("the leader is %+v, want the one that migrates", leader)
	}
	term := first.core.node.BasicStatus().GetTerm()
	if !first.core.resign(nil) {
		t.Fatal("the leader has found nobody to hand over to")
	}
	if leader := c.run(); leader != first || first.core.node.BasicStatus().GetTerm() != term {
		t.Errorf("after a handover to a member with old metadata, the leader is %+v", leader)
	}
}

// The third member has last heard from the leader that dies.
func TestOldMetadata_AMemberThatMissedTheRaiseVotes(t *testing.T) {
	c := newOldCluster(t)
	c.allowMigration(c.members[0])
	leader, late := c.run(), c.members[2].core
	c.members[2].core = nil
	c.raiseLevel(leader)
	c.run()
	leader.core, c.members[2].core = nil, late
	if next := c.run(); next != c.members[1] || late.image.FeatureLevel() != meta.MinServingLevel {
		t.Errorf("the leader is %+v, and the late member has level %d", next, late.image.FeatureLevel())
	}
}

func TestOldMetadata_ARaiseThatNobodyKnowsCommittedIsFinished(t *testing.T) {
	c := newOldCluster(t)
	c.allowMigration(c.members[0])
	c.raiseLevel(c.run())
	c.exchange()
	c.wire = nil
	for _, s := range c.members { // They start without the setting.
		c.ground(s, s.g.Disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop}), 1)
		must(t, c.start(s))
		if level := s.core.image.FeatureLevel(); level == meta.MinServingLevel {
			t.Fatalf("member %d has applied the raise, so the test shows nothing", s.id)
		}
	}
	if leader := c.run(); leader == nil || leader.core.image.FeatureLevel() != meta.MinServingLevel {
		t.Errorf("the leader is %+v, want one with the raised level", leader)
	}
}
