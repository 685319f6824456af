package admin

import (
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
)

// risks emits the fault tolerance findings of `holdfast doctor` as metrics, as far as they follow from this
// broker's metadata.
func (e emitter) risks(v *View) {
	if v.Risks == nil {
		return
	}
	r := v.Risks()
	e.gauge("holdfast_failures_to_loss",
		"The fewest brokers whose failure at one moment can lose an acknowledged record; -1: not known, or there is no topic.",
		float64(r.ToLoss))
	e.gauge("holdfast_failures_to_stop",
		"The fewest brokers whose failure stops writes; 0: some are stopped now; -1: not known.", float64(r.ToStop))
	for _, level := range risk.Levels() {
		if level != finding.Warning { // Skip warnings, because computing them needs the client data of all brokers.
			e.gauge("holdfast_topics_by_risk",
				"Topics of the cluster by the verdict of holdfast doctor, apart from its warnings about clients.",
				float64(r.Topics[level]), "level", level.String())
		}
	}
}
