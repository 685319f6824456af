package worlds_test

import (
	"slices"
	"strings"
	"time"

	"holdfast/internal/serving/admin"
)

// quietStartOneIn is how rarely a world begins with up to two minutes without a fault, which costs CPU time.
const quietStartOneIn = 8

// provokes has the features that break something by themselves, and how the lines of those true findings begin.
var provokes = map[string]string{"upheavals": "mirror: ", "way-back": "mirror: ", "schema-standby": "mirror: ",
	"schemas": `failed sends: client "kgo" of user ANONYMOUS at client, topic typed:`} // It sends unregistered ids on purpose.

// demandQuiet runs the loads without a fault for two rounds of the controller. It fails if both rounds have a finding
// of one kind that raises an alert.
func (w *world) demandQuiet() {
	first := w.awaitRound(w.clusterFindings().Rounds + 1)
	earlier := map[string]bool{}
	for _, f := range first.Findings {
		earlier[f.Kind.Code] = f.Alert() != ""
	}
	for _, f := range w.awaitRound(first.Rounds + 1).Findings {
		isTrue := slices.ContainsFunc(w.plan.features, func(x feature) bool {
			return provokes[x.name] != "" && strings.HasPrefix(f.Text, provokes[x.name])
		})
		if earlier[f.Kind.Code] && f.Alert() != "" && !isTrue {
			w.fail("%s would fire without a fault: %s", f.Alert(), f.Text)
		}
	}
	w.tried("quiet")
}

// clusterFindings returns what the main cluster's active controller exports.
func (w *world) clusterFindings() (newest admin.ClusterFindings) {
	for _, b := range w.main.members() {
		n, err := b.Node()
		if err == nil && n.ClusterFindings().Rounds > 0 {
			newest = n.ClusterFindings()
		}
	}
	return newest
}

// awaitRound returns the result of that round, or of the first round of a new controller.
func (w *world) awaitRound(round int) admin.ClusterFindings {
	for began := time.Now(); time.Since(began) < waitTimeout; <-time.After(time.Second) {
		if r := w.clusterFindings(); r.Rounds > 0 && r.Rounds != round-1 {
			return r
		}
	}
	w.fail("the controller has not finished round %d of its findings within %v", round, waitTimeout)
	return admin.ClusterFindings{}
}
