package archivesvc

import (
	"context"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

// audit checks that the objects of a partition's current manifest exist with the right sizes, and reports
// damage. This finds objects deleted by a bucket lifecycle rule long before the scrub (the periodic full re-read)
// would.
func (p *auditPass) audit(ctx context.Context, id kafka.TopicIDPartition, pages archivestore.Pages) error {
	a, err := p.s.o.Stores.Archive("", p.claim.Archive)
	if err != nil {
		return err
	}
	m := p.s.o.Quorum.Image().Manifest(id)
	if m == nil || m.State != meta.Following {
		return nil
	}
	damaged, err := a.Audit(ctx, m, pages)
	if err != nil {
		return err
	}
	var reports []controller.FoundDamage
	for _, d := range damaged {
		reports = append(reports, p.s.currentDamage(id, d))
	}
	return p.s.reportDamage(ctx, p.claim, reports...)
}
