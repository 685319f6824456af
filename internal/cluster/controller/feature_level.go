package controller

import (
	"fmt"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// FinalizeLevel brings a feature level into force that every registered broker knows. It
// never falls again: a program that does not know it cannot read the metadata any more.
type FinalizeLevel struct {
	Level meta.FeatureLevel
	// ValidateOnly changes nothing, and is refused as the command itself would be.
	ValidateOnly bool `json:",omitzero"`
}

func (c FinalizeLevel) decide(d *decision) (Reply, error) {
	const code = kafka.ErrInvalidUpdateVersion
	level := d.image.FeatureLevel()
	switch {
	case c.Level > meta.FeatureLevelMax:
		return Reply{}, refuse(code, "feature level %d is unknown: the controller's version knows levels up to %d", c.Level,
			meta.FeatureLevelMax)
	case c.Level < level:
		return Reply{}, refuse(code, "the cluster uses feature level %d, and it cannot go back to %d: older versions cannot read its "+
			"metadata", level, c.Level)
	case c.Level == level:
		return Reply{}, nil
	}
	var reasons []string
	for _, b := range d.image.Brokers() {
		switch {
		case b.FeatureLevel() >= c.Level:
		case b.IsExpected():
			reasons = append(reasons, fmt.Sprintf("broker %d has not joined since the cluster was founded", b.ID))
		default:
			reasons = append(reasons, fmt.Sprintf("broker %d runs an older version that knows levels up to %d", b.ID, b.FeatureLevel()))
		}
	}
	if len(reasons) > 0 {
		return Reply{}, refuse(code, "feature level %d cannot be used yet: %s. Upgrade and start it, or remove a broker that will not "+
			"come back with `holdfast cluster unregister`",
			c.Level, clip(strings.Join(reasons, ", ")))
	}
	if err := d.checkNameIsFree(c.Level); err != nil {
		return Reply{}, err
	}
	if !c.ValidateOnly {
		d.emit(&meta.FeatureLevelRecord{Level: c.Level})
		d.switchOff(c.Level)
	}
	return Reply{}, nil
}

// levelWith is the feature level once a broker is registered that knows levels up to newest.
// It never falls.
func levelWith(image *meta.Image, id kafka.BrokerID, newest meta.FeatureLevel) (meta.FeatureLevel, error) {
	newest = max(newest, meta.FeatureLevelMin)
	if level := image.FeatureLevel(); newest < level {
		return 0, refuse(kafka.ErrUnsupportedVersion, "broker %d runs an older version that knows feature levels up to %d, and the "+
			"cluster was upgraded to level %d: start broker %d with a newer version",
			id, newest, level, id)
	}
	return levelBeside(image, id, newest), nil
}

// levelBeside is the feature level of a cluster where every registered broker but one is left,
// and who else counts knows newest. Beyond meta.LevelReleased only FinalizeLevel raises it.
func levelBeside(image *meta.Image, but kafka.BrokerID, newest meta.FeatureLevel) meta.FeatureLevel {
	newest = min(newest, meta.LevelReleased)
	for _, b := range image.Brokers() {
		if b.ID != but && !b.IsExpected() {
			newest = min(newest, b.FeatureLevel())
		}
	}
	return max(newest, image.FeatureLevel())
}
