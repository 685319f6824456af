package deploy

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
)

// cluster holds the objects that the chart can look up, by KIND/NAME.
type cluster map[string]*unstructured.Unstructured

// GetClientFor implements engine.ClientProvider.
func (c cluster) GetClientFor(_, kind string) (dynamic.NamespaceableResourceInterface, bool, error) {
	return kindClient{objects: c, kind: kind}, false, nil
}

// kindClient has only the two methods that Helm's lookup calls.
type kindClient struct {
	dynamic.NamespaceableResourceInterface
	objects cluster
	kind    string
}

func (k kindClient) Get(_ context.Context, name string, _ meta.GetOptions, _ ...string) (*unstructured.Unstructured, error) {
	return cmp.Or(k.objects[k.kind+"/"+name], &unstructured.Unstructured{}), nil
}

func (kindClient) List(context.Context, meta.ListOptions) (*unstructured.UnstructuredList, error) {
	return &unstructured.UnstructuredList{}, nil
}

func hookOf(o *unstructured.Unstructured) string { return o.GetAnnotations()["helm.sh/hook"] }

// upgrade changes the cluster in the order of `helm upgrade`, and stops after the job `failing`. It returns the jobs that ran.
func (c cluster) upgrade(t *testing.T, revision int, values, failing string) (jobs []string) {
	t.Helper()
	files, err := renderRevision(t, revision, c, values)
	if err != nil {
		t.Fatal(err)
	}
	var objects []*unstructured.Unstructured
	for file, text := range files {
		for document := range strings.SplitSeq(text, "\n---\n") {
			if path.Ext(file) == ".yaml" && strings.TrimSpace(document) != "" {
				objects = append(objects, decode[*unstructured.Unstructured](t, document))
			}
		}
	}
	weight := func(o *unstructured.Unstructured) int {
		n, _ := strconv.Atoi(o.GetAnnotations()["helm.sh/hook-weight"]) // Helm also takes a missing weight for 0.
		return n
	}
	slices.SortFunc(objects, func(a, b *unstructured.Unstructured) int { return weight(a) - weight(b) })
	for _, phase := range []string{"pre-upgrade", "", "post-upgrade"} {
		if phase == "" {
			maps.DeleteFunc(c, func(_ string, o *unstructured.Unstructured) bool { return hookOf(o) == "" })
		}
		for _, o := range objects {
			if !slices.Contains(strings.Split(hookOf(o), ","), phase) {
				continue
			}
			c.create(o)
			if o.GetKind() != "Job" {
				continue
			}
			jobs = append(jobs, strings.TrimPrefix(o.GetName(), "test-holdfast-"))
			if jobs[len(jobs)-1] == failing {
				return jobs
			}
		}
	}
	return jobs
}

// create stores an object. A StatefulSet gets a pod that is ready.
func (c cluster) create(o *unstructured.Unstructured) {
	c[o.GetKind()+"/"+o.GetName()] = o
	if o.GetKind() == "StatefulSet" {
		o.SetUID("uid")
		o.Object["status"] = map[string]any{"readyReplicas": 1}
		status := map[string]any{"containerStatuses": []any{"running"}}
		c["Pod/"+o.GetName()+"-0"] = &unstructured.Unstructured{Object: map[string]any{"status": status}}
	}
}

func TestChart_AFailedApplyMovesNoReplicaAndLosesNoJob(t *testing.T) {
	const topics = ",apply.topics[0].name=orders"
	c := cluster{}
	for i, step := range []struct{ values, failing, want string }{
		{"replicas=3" + topics, "", "apply"},
		{"replicas=4" + topics, "", "readmit apply balance"},
		{"replicas=4" + topics, "", "apply"},
		{"replicas=5" + topics, "apply", "readmit apply"},
		{"replicas=5" + topics, "apply", "apply"},
		{"replicas=5" + topics, "", "apply balance"},
		{"replicas=5" + topics, "", "apply"},
		{"replicas=6" + topics, "apply", "readmit apply"},
		{"replicas=6", "", "balance"},
		{"replicas=6", "", ""},
		{"replicas=7" + topics, "apply", "readmit apply"},
		{"replicas=7,scaleUp.balance=false" + topics, "", "apply"},
		{"replicas=3" + topics, "apply", "decommission unregister apply"},
	} {
		if got := strings.Join(c.upgrade(t, i+1, step.values, step.failing), " "); got != step.want {
			t.Errorf("revision %d with %s runs the jobs %q, want %q", i+1, step.values, got, step.want)
		}
	}
}
