package controller

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/migration"
	"holdfast/internal/protocol/kafka"
)

// JoinMigration is the command with which a broker says that it runs a version that knows meta.MinServingLevel. It takes the
// place of a registration, which is decided only from that level on. It changes nothing else of the broker.
type JoinMigration struct {
	Broker kafka.BrokerID `json:"Broker"`
}

func (c JoinMigration) decide(d *decision) (Reply, error) {
	if !migration.IsNeeded(d.image) {
		return Reply{}, nil
	}
	if b := d.image.Broker(c.Broker); b != nil && b.FeatureLevel() < meta.MinServingLevel {
		if d.image.FeatureLevel() < meta.LevelReplication { // Such a cluster has one broker, whose record cannot name a level.
			d.emit(&meta.FeatureLevelRecord{Level: meta.LevelReplication})
		}
		joined := *b
		joined.Features = meta.MinServingLevel
		d.emit(&joined)
	}
	return Reply{}, nil
}

// decideMigration is Decide for an image below meta.MinServingLevel. Any other command could write records that its level forbids.
func decideMigration(d *decision, command Command) ([]meta.Record, Reply, error) {
	_, joins := command.(JoinMigration)
	if raise, _ := command.(FinalizeLevel); !joins && raise != (FinalizeLevel{Level: meta.MinServingLevel}) {
		return nil, Reply{}, refuse(kafka.ErrUnsupportedVersion, "the cluster is being migrated from feature level %d to %d, and takes no "+
			"other change: stop all brokers of older versions, and see docs/reference/upgrades.md",
			d.image.FeatureLevel(), meta.MinServingLevel)
	}
	if obstacle := migration.Obstacle(d.image); obstacle != "" {
		return nil, Reply{}, refuse(kafka.ErrInvalidUpdateVersion, "%s", obstacle)
	}
	if _, err := command.decide(d); err != nil {
		return nil, Reply{}, err
	}
	if !joins { // One entry has the level and the settings, so no crash parts them.
		overrides := migration.Overrides(d.image, d.in.Config)
		for _, key := range slices.Sorted(maps.Keys(overrides)) {
			d.emit(&meta.Config{Resource: meta.ClusterResource(), Key: key, Value: new(overrides[key])})
		}
	}
	return d.records, Reply{Offset: d.image.Offset()}, nil
}
