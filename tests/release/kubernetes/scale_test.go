//go:build rig

package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// scale adds and removes brokers. No step may restart the brokers that stay.
func scale(t *testing.T, r *release) {
	r.install(t, "")
	r.withoutRestart(t, func() {
		r.step("AddAndRemoveBrokers", addAndRemoveBrokers)
		r.step("TooFewBrokersAreRefused", tooFewBrokersAreRefused)
		r.step("AddBrokerWithOldVolume", addBrokerWithOldVolume)
		r.step("WithoutTheJobs", scaleWithoutTheJobs)
	})
	r.audit(t, "the Helm chart scaled between three and five brokers")
}

func addAndRemoveBrokers(t *testing.T, r *release) {
	r.sh(t, recipe(t, "add-brokers"))
	r.sh(t, quoted(t, guide, "kubectl -n logs logs job/logs-holdfast-balance"), "begun on")
	r.sh(t, "hf cluster balance --yes --wait 4m")
	r.awaitHealth(t, 5)
	// The brokers that leave have most of the controller quorum's votes.
	r.sh(t, "hf cluster controllers --set 0,3,4; hf cluster controllers --set auto")
	r.sh(t, recipe(t, "remove-brokers"))
	r.awaitHealth(t, 3)
}

func tooFewBrokersAreRefused(t *testing.T, r *release) {
	r.fails(t, helmUpgrade+"--set replicas=2", "pre-upgrade")
	r.sh(t, quoted(t, guide, "kubectl -n logs logs job/logs-holdfast-decommission"), quoted(t, guide, "is refused"))
	r.awaitHealth(t, 3)
}

// With --wait, Helm runs post-upgrade hooks only when all pods are ready. A pod on the volume of a decommissioned
// broker must therefore not depend on such a hook.
func addBrokerWithOldVolume(t *testing.T, r *release) {
	if _, err := r.try("kubectl -n logs get pvc data-logs-holdfast-3"); err != nil { // No earlier step has left a volume.
		r.sh(t, helmUpgrade+"--set replicas=4 --wait; "+helmUpgrade+"--set replicas=3")
	}
	r.sh(t, helmUpgrade+"--set replicas=4 --wait --timeout 4m")
	r.sh(t, "hf cluster balance --yes --wait 4m")
	r.awaitHealth(t, 4)
}

func scaleWithoutTheJobs(t *testing.T, r *release) {
	r.sh(t, helmUpgrade+"--set replicas=4 --no-hooks --wait")
	r.sh(t, "hf cluster decommission 3 --yes --wait 4m; kubectl -n logs scale sts/logs-holdfast --replicas=3")
	r.awaitHealth(t, 3)
	r.sh(t, "kubectl -n logs scale sts/logs-holdfast --replicas=4; hf cluster decommission 3 --cancel")
	r.awaitHealth(t, 4)
	r.sh(t, "hf cluster balance --yes --wait 4m")
}

// placement checks where the scheduler puts the pods. The nodes are only API objects, so the pods never run. A taint
// keeps the pods of the other tests away from these nodes.
func placement(t *testing.T, r *release) {
	var resources []object
	for name, cpus := range map[string]int{"large": 256, "small1": 8, "small2": 8} {
		n := resource("v1", "Node", object{"name": name, "labels": object{"kubernetes.io/hostname": name, "placement": "only"}})
		n["spec"] = object{"taints": []object{{"key": "placement", "effect": "NoSchedule"}}}
		n["status"] = object{"capacity": object{"cpu": cpus, "memory": fmt.Sprint(4*cpus, "Gi"), "pods": 100}}
		resources = append(resources, n)
	}
	for i := range 10 {
		resources = append(resources, volume(fmt.Sprint("unused-", i), "unused", object{"hostPath": object{"path": "/unused"}}))
	}
	create(t, resources...)
	// want lists the node of each pod, or the reason why the pod has no node.
	place := func(name, values string, want ...string) {
		r.sh(t, "helm install "+name+" "+chartPath+" -n logs --create-namespace --set "+values+
			" --set storage.className=unused,nodeSelector.placement=only,tolerations[0].key=placement,tolerations[0].operator=Exists")
		await(t, "the pods of "+name+" are placed", func() error {
			said := r.sh(t, "kubectl -n logs get pods -l app.kubernetes.io/instance="+name+" -o 'jsonpath={..nodeName} {..reason}'")
			if got := slices.Sorted(strings.FieldsSeq(said)); !slices.Equal(got, want) {
				return fmt.Errorf("got %v, want %v", got, want)
			}
			return nil
		})
	}
	place("spread", "sameNode=ScheduleAnyway", "large", "small1", "small2")
	place("strict", "sameNode=DoNotSchedule,replicas=4", "Unschedulable", "large", "small1", "small2")
	r.sh(t, "for n in large small1 small2; do kubectl label node $n topology.kubernetes.io/zone=$n; done")
	place("zones", "sameNode=Allow", "large", "small1", "small2")
}
