package mirror

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
)

func isCompacted(t *meta.Topic) bool { return controller.Compacts(t.Configs) }

// confirmPolicies lets the replicas here, followers too, compact what they had before the source's settings were last read.
func (c *copier) confirmPolicies() {
	image := c.s.o.Quorum.Image()
	l, now := image.Link(c.name), c.s.o.Broker.Confirmer().Stamp()
	if l == nil || c.s.o.Broker.Applied() < image.Offset() { // the replicas may go by older settings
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

// followOnly is the round of a link that is no standby. Only compaction needs to know when it began.
func (k *keeper) followOnly(ctx context.Context, from Source, l meta.Link) ([]mirrorcall.Note, error) {
	began := k.s.o.Broker.Confirmer().Stamp()
	f, err := k.follow(ctx, from, l)
	if err != nil || !slices.ContainsFunc(mirrorsOf(k.s.o.Quorum.Image(), l.Name), isCompacted) {
		return f.listed, err
	}
	if err = k.noteTombstones(ctx, from, l); err == nil {
		_, err = k.s.submit(ctx, controller.EndRound{Link: l.Name, After: l.Rounds, Began: began})
	}
	return f.listed, err
}
