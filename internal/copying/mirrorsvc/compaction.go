package mirrorsvc

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
)

func isCompacted(t *meta.Topic) bool { return controller.Compacts(t.Configs) }

// confirmPolicies lets this broker's replicas of compacted mirrors, including followers, compact the records that
// they had before the source's settings were last read.
func (c *copier) confirmPolicies() {
	image := c.s.o.Quorum.Image()
	l, now := image.Link(c.name), c.s.o.Broker.Confirmer().Stamp()
	if l == nil || c.s.o.Broker.Applied() < image.Offset() { // The replicas may still use older topic settings.
		return
	}
	for _, t := range slices.DeleteFunc(mirrorsOf(image, c.name), func(t *meta.Topic) bool { return !isCompacted(t) }) {
		for _, state := range t.Partitions {
			if _, keeps := keptFrom(t, state.Index); keeps {
				continue
			}
			if p, _ := c.s.o.Broker.ByID(t.ID, state.Index); p != nil && p.NotePolicyRead(l.RoundAt, now) {
				c.s.o.Clean(p)
			}
		}
	}
}

// followOnly follows the source's topics for a link that is not a standby. It records the round in the metadata
// only if the link has a compacted mirror, because only compaction needs the round's start time.
func (k *linkController) followOnly(ctx context.Context, from Source, l meta.Link) ([]mirrorcall.Note, error) {
	began := k.s.o.Broker.Confirmer().Stamp()
	f, err := k.follow(ctx, from, l)
	if err != nil || !slices.ContainsFunc(mirrorsOf(k.s.o.Quorum.Image(), l.Name), isCompacted) {
		return f.omitted, err
	}
	if err = k.noteTombstones(ctx, from, l); err == nil {
		_, err = k.s.submit(ctx, controller.EndRound{Link: l.Name, After: l.Rounds, Began: began})
	}
	return f.omitted, err
}
