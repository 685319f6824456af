package deploy

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"

	"holdfast/internal/config"
)

// Compose must accept the whole file, and each service must be a broker of the same cluster with its own volume.
func TestCompose(t *testing.T) {
	options, err := cli.NewProjectOptions([]string{composeFile}, cli.WithEnv([]string{"HOLDFAST_SECRET=x"}))
	if err != nil {
		t.Fatal(err)
	}
	project, err := options.LoadProject(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ids, volumes, outside := map[string]bool{}, map[string]bool{}, map[string]bool{}
	var bootstrap []string
	for _, name := range slices.Sorted(maps.Keys(project.Services)) {
		service := project.Services[name]
		var env []string
		for key, value := range service.Environment {
			env = append(env, key+"="+*value)
		}
		b, warnings, err := config.Load(config.Sources{Env: env, Hostname: service.Hostname})
		if err != nil || len(warnings) > 0 {
			t.Fatalf("%s: %v, %v", name, warnings, err)
		}
		if bootstrap = b.Bootstrap; !slices.Contains(bootstrap, b.Listeners[0].Advertised.String()) || b.Listeners[0].Name != b.InterBrokerListener {
			t.Errorf("%s tells the others %s, and bootstrap is %v", name, b.Listeners[0].Advertised, bootstrap)
		}
		ids[fmt.Sprint(b.NodeID)], volumes[service.Volumes[0].Source], outside[b.Listeners[1].Advertised.String()] = true, true, true
		if service.Volumes[0].Target != b.DataDir {
			t.Errorf("%s keeps its data in %s, and its volume is %s", name, b.DataDir, service.Volumes[0].Target)
		}
	}
	if len(ids) != 3 || len(volumes) != 3 || len(outside) != 3 || len(bootstrap) != 3 {
		t.Errorf("%d brokers with %d volumes, known outside under %d addresses, inside under %v", len(ids), len(volumes), len(outside), bootstrap)
	}
}
