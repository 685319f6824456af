package archivesvc

import (
	"context"

	"holdfast/internal/cluster/controller"
)

// endTiers asks the controller to remove the records of the partitions that this broker leads, whose tiering is
// switched off and which have no deleted or evicted records left to account for. A failed request is repeated by the
// next poll.
func (s *Service) endTiers(ctx context.Context) {
	image := s.o.Quorum.Image()
	var command controller.EndTiers
	for tier := range image.Tiers() {
		if tier.MayHaveEvicted() || len(command.Partitions) == controller.ArchiveStep {
			continue
		}
		state, _ := image.Partition(tier.ID) // A partition with a record exists.
		if state.Leader != s.o.Self || !controller.MayEndTier(image, tier) {
			continue
		}
		// Cluster health reports replicas that fail to open.
		if p, _ := s.o.Broker.ByID(state.TopicID, state.Index); p != nil && p.AllLogsStartAt(tier.Start, state.LeaderEpoch) {
			command.Partitions = append(command.Partitions,
				controller.RaisedStart{ID: tier.ID, Epoch: state.LeaderEpoch, Start: tier.Start})
		}
	}
	if len(command.Partitions) == 0 {
		return
	}
	if err := s.submit(ctx, command); err != nil {
		s.o.Log.Debug("cannot end the tiering of partitions; trying again", "error", err)
	}
}
