package deploy

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	core "k8s.io/api/core/v1"
)

const (
	secured    = "plaintext.enabled=false,tls.enabled=true,tls.issuerRef.name=ca,auth.enabled=true,auth.enforce=true"
	everything = secured + ",external.enabled=true,external.type=NodePort,external.domain=kafka.example," +
		"console.enabled=true,console.host=console.example,console.ingress.enabled=true," +
		"serviceMonitor.enabled=true,serviceMonitor.loginSecret=prometheus," +
		"extraEnv[0].name=A,extraEnv[0].value=b,extraVolumes[0].name=keys,extraVolumes[0].secret.secretName=keys," +
		"extraVolumeMounts[0].name=keys,extraVolumeMounts[0].mountPath=/keys"
)

func TestChart_ReplicasRestartNobody(t *testing.T) {
	for _, values := range []string{"sameNode=ScheduleAnyway", everything} {
		three, five := install(t, values), install(t, values, "replicas=5")
		if !reflect.DeepEqual(three.sets[0].Spec.Template, five.sets[0].Spec.Template) || !reflect.DeepEqual(three.others, five.others) {
			t.Errorf("%s: pods or their certificate depend on replicas", values)
		}
	}
	for _, change := range []string{`settings.num\.partitions=6`, "external.firstNodePort=32000", "auth.enforce=false"} {
		if reflect.DeepEqual(install(t, everything).sets[0].Spec.Template, install(t, everything, change).sets[0].Spec.Template) {
			t.Errorf("%s does not reach brokers that run", change)
		}
	}
}

func TestChart_RefusesWithTheFix(t *testing.T) {
	for values, fix := range map[string]string{
		"plaintext.enabled=false":            "set tls.enabled=true",
		"tls.enabled=true":                   "tls.existingSecret",
		secured + ",tls.existingSecret=mine": "either",
		"auth.enabled=true":                  "set tls.enabled=true",
		"auth.enforce=true":                  "set auth.enabled=true",
		"external.enabled=true":              "set auth.enabled=true",
		secured + ",external.enabled=true":   "set external.domain",
		"console.enabled=true":               "port-forward",
		"console.ingress.enabled=true":       "console.host",

		everything + ",external.sourceRanges={10.0.0.0/8}":         "set external.type=LoadBalancer",
		secured + ",serviceMonitor.enabled=true":                   "set serviceMonitor.loginSecret",
		"serviceMonitor.enabled=true,serviceMonitor.loginSecret=p": "tls.admin=true",
	} {
		if _, err := tryRender(t, values); err == nil || !strings.Contains(err.Error(), fix) {
			t.Errorf("%s: %v, want %q", values, err, fix)
		}
	}
}

// With --reuse-values, values that an older chart lacked get no defaults from values.yaml, so the templates must
// supply the same defaults.
func TestChart_OlderValues(t *testing.T) {
	old := install(t, "plaintext=null,tls=null,auth=null,external=null,console=null,serviceMonitor=null,racks=null",
		"scaleDown=null,scaleUp=null,archive=null,serviceAccount=null,podSecurityContext=null,checkSettings=null,apply=null")
	if now := install(t); !reflect.DeepEqual(old.sets, now.sets) || !reflect.DeepEqual(old.configs, now.configs) {
		t.Error("the defaults of the templates are not those of values.yaml")
	}
}

// When the number of brokers changes, the expected hook jobs must run, in Helm's order.
func TestChart_Jobs(t *testing.T) {
	const (
		leave   = "cluster decommission 3 4 --yes --ignore-unknown --wait=4m"
		readmit = "pre-upgrade 0: cluster decommission 3 4 --cancel --ignore-unknown"
	)
	for values, want := range map[string][]string{
		"replicas=5":                  nil,
		"replicas=3,scaleUp.from=3":   nil,
		"replicas=3,scaleUp.from=5":   nil,
		"replicas=3,scaleDown.from=5": {"pre-upgrade 0: " + leave, "post-upgrade 1: " + leave + " --unregister"},
		"replicas=5,scaleUp.from=3":   {readmit, "post-upgrade 20: cluster balance --yes --detach --if-possible --expect=5 --wait=3m"},

		"replicas=5,scaleUp.from=3,scaleUp.balance=false": {readmit},
	} {
		var got []string
		for _, j := range install(t, values).jobs {
			args := j.Spec.Template.Spec.Containers[0].Args
			when := j.Annotations["helm.sh/hook"] + " " + j.Annotations["helm.sh/hook-weight"]
			got = append(got, when+": "+strings.Join(args[:len(args)-1], " "))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s runs %q, want %q", values, got, want)
		}
	}
}

func TestChart_AddsToSettings(t *testing.T) {
	r := install(t, everything,
		`settings.super\.users=User:ann,settings.sasl\.enabled\.mechanisms=OAUTHBEARER,settings.config\.providers=env`)
	for _, line := range []string{"super.users=User:ann;User:holdfast-admin", "sasl.enabled.mechanisms=OAUTHBEARER,PLAIN",
		"config.providers=env,chart", "admin.console.hosts=test-holdfast-console.logs.svc.cluster.local,console.example"} {
		if text := r.configs[0].Data["server.properties"]; !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("no %s in\n%s", line, text)
		}
	}
}

func TestChart_IngressHasThePathOfTheConsole(t *testing.T) {
	for values, want := range map[string]string{everything: `path: "/"`,
		everything + `,settings.admin\.console\.path=/kafka`: `path: "/kafka"`} {
		files, err := tryRender(t, values)
		if text := files["holdfast/templates/console.yaml"]; err != nil || !strings.Contains(text, want) {
			t.Errorf("no %s (%v) in\n%s", want, err, text)
		}
	}
}

// Every Service must target ports that the brokers have, and must never select a job's pod.
func TestChart_Services(t *testing.T) {
	r := install(t, everything, "scaleDown.from=4")
	broker := r.sets[0].Spec.Template.Spec.Containers[0]
	if len(r.services) != 7 || len(r.jobs) != 2 || len(r.others) != 3 {
		t.Fatalf("%d services, %d jobs, %d other objects", len(r.services), len(r.jobs), len(r.others))
	}
	for _, s := range r.services {
		for _, p := range s.Spec.Ports {
			if !slices.ContainsFunc(broker.Ports, func(c core.ContainerPort) bool { return c.Name == p.TargetPort.StrVal }) {
				t.Errorf("%s leads to port %s, which brokers lack", s.Name, p.TargetPort.StrVal)
			}
		}
		if name := "app.kubernetes.io/name"; s.Spec.Selector[name] == r.jobs[0].Spec.Template.Labels[name] {
			t.Errorf("%s leads to a job", s.Name)
		}
		if s.Spec.ClusterIP == core.ClusterIPNone && !strings.Contains(r.others["ServiceMonitor"], "port: "+s.Spec.Ports[1].Name+"\n") {
			t.Errorf("the ServiceMonitor does not scrape %s", s.Spec.Ports[1].Name)
		}
	}
	if !slices.ContainsFunc(broker.VolumeMounts, func(m core.VolumeMount) bool { return m.MountPath == "/keys" }) {
		t.Error("extraVolumeMounts are not mounted")
	}
}

// Helm parses the numbers of a values file as floating point, which rounds Java's Long.MAX_VALUE up.
func TestChart_TheLargestNumberStays(t *testing.T) {
	c, err := loader.Load(chart)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]any{"settings": map[string]any{"log.roll.ms": float64(math.MaxInt64)}}
	all, err := util.ToRenderValues(c, values, common.ReleaseOptions{Name: "test"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	files, err := engine.Render(c, all)
	if text := files["holdfast/templates/config.yaml"]; err != nil || !strings.Contains(text, "log.roll.ms=9223372036854775807") {
		t.Errorf("%v: %s", err, text)
	}
}

// Replicas fill their disks at the same time, and then no pod is ready. The Services must still reach the brokers.
func TestChart_ServicesLeadToBrokersThatAreNotReady(t *testing.T) {
	r := install(t, secured, "external.enabled=true,external.domain=kafka.example")
	for _, s := range r.services {
		if !s.Spec.PublishNotReadyAddresses {
			t.Errorf("service %s leads nowhere while all disks are full", s.Name)
		}
	}
}

func TestChart_OldAndNewExternalDNSFindTheNames(t *testing.T) {
	found := 0
	for _, s := range install(t, everything).services {
		host, _ := strings.CutSuffix(s.Name, "-external")
		for _, key := range []string{"external-dns.kubernetes.io/hostname", "external-dns.alpha.kubernetes.io/hostname"} {
			if s.Annotations[key] == host+".kafka.example" {
				found++
			}
		}
	}
	if found != 8 {
		t.Errorf("%d annotations have their Service's name, want two for each of four Services", found)
	}
}
