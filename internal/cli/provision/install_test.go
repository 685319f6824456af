package provision

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPackageSettings_AreThoseOfThePackage(t *testing.T) {
	text, err := os.ReadFile("../../../tools/dist/files/server.properties")
	if err != nil {
		t.Fatal(err)
	}
	got, err := parseSettings(text, "")
	if err != nil || !maps.Equal(got, packageSettings) {
		t.Errorf("the package's settings = %v, %v, want %v", got, err, packageSettings)
	}
}

func TestCheckNewHost_ReplacesOnlyAnUnusedSample(t *testing.T) {
	data := t.TempDir()
	i := installation{sample: map[string]string{"log.dirs": data}}
	check := func(settings map[string]string, want string) {
		t.Helper()
		err := i.checkNewHost(settings, nil)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("checkNewHost(%v) = %v, want %q", settings, err, want)
		}
	}
	create := func(name string) {
		if err := os.Mkdir(filepath.Join(data, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	create("lost+found")
	check(i.sample, "")
	check(map[string]string{"log.dirs": data, "log.retention.hours": "1"}, "is for a broker without node.id")
	create("orders-0")
	check(i.sample, "is not empty")
	check(nil, "")
}
