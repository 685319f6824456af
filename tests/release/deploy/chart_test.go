// Package deploy tests the files with which users deploy Holdfast. The Helm chart is linted and decoded strictly
// into Kubernetes types, and the Compose file is decoded into Compose types. The rigs in ../kubernetes and ../install
// run both. The package is a separate module, so that the product does not inherit its dependencies.
package deploy

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	"helm.sh/helm/v4/pkg/chart/v2/lint/support"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"helm.sh/helm/v4/pkg/strvals"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"sigs.k8s.io/yaml"
)

const (
	chart       = "../../../deploy/helm/holdfast"
	composeFile = "../../../deploy/compose.yaml"
	namespace   = "logs"
)

// render does what `helm template test CHART --namespace logs --set VALUE ...` does, and returns the output by file
// name.
func render(t *testing.T, sets ...string) map[string]string {
	t.Helper()
	files, err := tryRender(t, sets...)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// tryRender is like render, but returns an error if the chart rejects the values.
func tryRender(t *testing.T, sets ...string) (map[string]string, error) {
	t.Helper()
	return renderRevision(t, 1, cluster{}, sets...)
}

// renderRevision is like tryRender, for a revision of a release whose objects the chart can look up.
func renderRevision(t *testing.T, revision int, objects cluster, sets ...string) (map[string]string, error) {
	t.Helper()
	c, err := loader.Load(chart)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]any{}
	for _, set := range sets {
		if strings.HasSuffix(set, "\n") { // a YAML values file, as with -f
			err = yaml.Unmarshal([]byte(set), &values)
		} else {
			err = strvals.ParseInto(set, values)
		}
		if err != nil {
			t.Fatalf("%s: %v", set, err)
		}
	}
	options := common.ReleaseOptions{Name: "test", Namespace: namespace, Revision: revision, IsInstall: revision == 1}
	all, err := util.ToRenderValues(c, values, options, nil)
	if err != nil {
		return nil, err
	}
	return engine.RenderWithClientProvider(c, all, objects)
}

// release holds the Kubernetes objects that the chart renders.
type release struct {
	sets     []apps.StatefulSet
	services []core.Service
	configs  []core.ConfigMap
	secrets  []core.Secret
	accounts []core.ServiceAccount
	budgets  []policy.PodDisruptionBudget
	jobs     []batch.Job
	others   map[string]string // manifests by their kind
}

// install renders the chart and decodes its manifests. An unknown field fails the test.
func install(t *testing.T, sets ...string) (r release) {
	t.Helper()
	r.others = map[string]string{}
	for file, text := range render(t, sets...) {
		if path.Ext(file) != ".yaml" {
			continue
		}
		for document := range strings.SplitSeq(text, "\n---\n") {
			if strings.TrimSpace(document) != "" {
				r.add(t, document)
			}
		}
	}
	return r
}

// add decodes one manifest.
func (r *release) add(t *testing.T, document string) {
	t.Helper()
	var kind struct{ APIVersion, Kind string }
	if err := yaml.Unmarshal([]byte(document), &kind); err != nil {
		t.Fatalf("%v\n%s", err, document)
	}
	switch kind.APIVersion + " " + kind.Kind {
	case "apps/v1 StatefulSet":
		r.sets = append(r.sets, decode[apps.StatefulSet](t, document))
	case "v1 Service":
		r.services = append(r.services, decode[core.Service](t, document))
	case "v1 ConfigMap":
		r.configs = append(r.configs, decode[core.ConfigMap](t, document))
	case "v1 Secret":
		r.secrets = append(r.secrets, decode[core.Secret](t, document))
	case "policy/v1 PodDisruptionBudget":
		r.budgets = append(r.budgets, decode[policy.PodDisruptionBudget](t, document))
	case "batch/v1 Job":
		r.jobs = append(r.jobs, decode[batch.Job](t, document))
	case "v1 ServiceAccount":
		r.accounts = append(r.accounts, decode[core.ServiceAccount](t, document))
	case "networking.k8s.io/v1 Ingress":
		decode[networking.Ingress](t, document)
		r.others[kind.Kind] = document
	case "cert-manager.io/v1 Certificate", "monitoring.coreos.com/v1 ServiceMonitor":
		r.others[kind.Kind] = document
	default:
		t.Errorf("the chart makes a %s %s, which nobody here knows:\n%s", kind.APIVersion, kind.Kind, document)
	}
}

func decode[T any](t *testing.T, document string) (object T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(document), &object); err != nil {
		t.Errorf("%T: %v\n%s", object, err, document)
	}
	return object
}

// The chart must pass the equivalent of `helm lint --strict`.
func TestChart_Lint(t *testing.T) {
	found := lint.RunAll(chart, nil, namespace)
	for _, m := range found.Messages {
		if m.Severity > support.InfoSev {
			t.Error(m)
		}
	}
}

// The chart and the Compose file must use the image of the current version.
func TestVersions(t *testing.T) {
	text, err := os.ReadFile("../../../internal/cli/version.go")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^const Version = "(.+)"$`).FindSubmatch(text)
	if found == nil {
		t.Fatal("internal/cli/version.go has no version")
	}
	version := string(found[1])
	c, err := loader.Load(chart)
	if err != nil {
		t.Fatal(err)
	}
	if c.Metadata.Version != version || c.Metadata.AppVersion != version {
		t.Errorf("the chart has version %s, for version %s: this is %s", c.Metadata.Version, c.Metadata.AppVersion, version)
	}
	compose, err := os.ReadFile(composeFile)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(compose), ":-holdfast:"+version+"}") {
		t.Errorf("the Compose file does not take version %s", version)
	}
}

// The chart must reject invalid or unknown values, and settings that each pod determines itself.
func TestChart_RefusesValues(t *testing.T) {
	c, err := loader.Load(chart)
	if err != nil {
		t.Fatal(err)
	}
	for _, set := range []string{"replicas=three", "replica=3", "storage.size=big", `settings.node\.id=7`, "terminationGracePeriodSeconds=10"} {
		values, err := strvals.Parse(set)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := util.ToRenderValues(c, values, common.ReleaseOptions{Name: "test", Namespace: namespace}, nil); err == nil {
			t.Errorf("%s is accepted", set)
		}
	}
}

// For each set of values, the manifests must have only fields that Kubernetes knows, and every reference between
// objects must resolve.
func TestChart_Manifests(t *testing.T) {
	for name, c := range map[string]struct {
		values  []string
		brokers int
		secrets int
	}{
		"defaults": {nil, 3, 1},
		"everything": {[]string{"replicas=5,secret.existing=mine,image.repository=registry.example/logs/holdfast,image.tag=v9,image.pullSecrets[0]=pull",
			"storage.className=fast,priorityClassName=high,sameNode=DoNotSchedule,podLabels.a=b,podAnnotations.c=d,nodeSelector.disk=nvme",
			"tolerations[0].key=logs,tolerations[0].operator=Exists", `settings.log\.segment\.bytes=1073741824`}, 5, 0},
		"one broker": {[]string{"replicas=1"}, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := install(t, c.values...)
			if len(r.sets) != 1 || len(r.services) != 2 || len(r.configs) != 2 || len(r.budgets) != 1 || len(r.secrets) != c.secrets {
				t.Fatalf("%d sets, %d services, %d configurations, %d budgets, %d secrets", len(r.sets), len(r.services), len(r.configs), len(r.budgets), len(r.secrets))
			}
			set := r.sets[0]
			if int(*set.Spec.Replicas) != c.brokers {
				t.Errorf("%d brokers", *set.Spec.Replicas)
			}
			labels := set.Spec.Template.Labels
			for _, selector := range []map[string]string{set.Spec.Selector.MatchLabels, r.budgets[0].Spec.Selector.MatchLabels, r.services[0].Spec.Selector, r.services[1].Spec.Selector} {
				for key, value := range selector {
					if labels[key] != value {
						t.Errorf("nothing is selected by %s=%s", key, value)
					}
				}
			}
			own := r.services[slices.IndexFunc(r.services, func(s core.Service) bool { return s.Spec.ClusterIP == core.ClusterIPNone })]
			if own.Name != set.Spec.ServiceName || !own.Spec.PublishNotReadyAddresses {
				t.Errorf("service %s gives pods of %s no names before they are ready", own.Name, set.Spec.ServiceName)
			}
			checkMounts(t, r)
		})
	}
}

// checkMounts checks that every mount has a volume, and that every volume has its ConfigMap or Secret.
func checkMounts(t *testing.T, r release) {
	t.Helper()
	set := r.sets[0]
	sources := map[string]bool{}
	for _, claim := range set.Spec.VolumeClaimTemplates {
		sources[claim.Name] = true
	}
	for _, v := range set.Spec.Template.Spec.Volumes {
		switch {
		case v.ConfigMap != nil:
			sources[v.Name] = slices.ContainsFunc(r.configs, func(c core.ConfigMap) bool { return c.Name == v.ConfigMap.Name })
		case v.Secret != nil:
			sources[v.Name] = v.Secret.SecretName == "mine" || len(r.secrets) == 1 && v.Secret.SecretName == r.secrets[0].Name
		}
	}
	for _, m := range set.Spec.Template.Spec.Containers[0].VolumeMounts {
		if !sources[m.Name] {
			t.Errorf("nothing is mounted at %s", m.MountPath)
		}
	}
}

func TestChart_OneValueOpensTheSchemaRegistry(t *testing.T) {
	const on, encrypted = "schemaRegistry.enabled=true", ",tls.enabled=true,tls.existingSecret=x"
	for values, want := range map[string]string{"replicas=3": "", on: "http://:8081", on + encrypted: "https://:8081",
		on + encrypted + ",schemaRegistry.tls=false": "http://:8081"} {
		r := install(t, values)
		_, got, _ := strings.Cut(r.configs[0].Data["server.properties"], "schema.registry.listen=")
		if got, _, _ = strings.Cut(got, "\n"); got != want {
			t.Errorf("%s: it listens at %q, want %q", values, got, want)
		}
		isOpen := slices.Contains(r.sets[0].Spec.Template.Spec.Containers[0].Ports,
			core.ContainerPort{Name: "schemas", ContainerPort: 8081})
		for _, s := range r.services {
			leads := slices.ContainsFunc(s.Spec.Ports,
				func(p core.ServicePort) bool { return p.Port == 8081 && p.TargetPort.StrVal == "schemas" })
			if leads != isOpen || isOpen != (want != "") {
				t.Errorf("%s: the pod has the port: %v; Service %s: %v", values, isOpen, s.Name, leads)
			}
		}
	}
}
