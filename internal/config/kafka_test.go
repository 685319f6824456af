package config_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/config"
)

// settingsOfKafka returns the settings of a "topic" or a "broker" that Kafka 4.4 describes.
func settingsOfKafka(t *testing.T, kind string) map[string]string {
	t.Helper()
	text, err := os.ReadFile("testdata/kafka-4.4-settings.txt")
	if err != nil {
		t.Fatal(err)
	}
	settings := map[string]string{}
	for line := range strings.SplitSeq(string(text), "\n") {
		if setting, found := strings.CutPrefix(line, kind+"/"); found {
			name, value, _ := strings.Cut(setting, "=")
			settings[name] = value
		}
	}
	return settings
}

func TestKafka_ItsSettingsAreAccepted(t *testing.T) {
	if err := config.ValidateTopic(settingsOfKafka(t, "topic")); err != nil {
		t.Error(err)
	}
	for name := range settingsOfKafka(t, "broker") {
		if config.Classify(config.Setting{Key: name}).Fate == config.Unknown {
			t.Errorf("the broker setting %s is unknown", name)
		}
	}
}

func TestKafka_IgnoredSettingsThatItOmitsAreNotDescribed(t *testing.T) {
	b := config.Default()
	for kind, list := range map[string][]config.Described{"broker": b.DescribeBroker(3), "topic": b.DescribeTopic(nil, 3)} {
		ofKafka := settingsOfKafka(t, kind)
		for _, d := range list {
			if _, listed := ofKafka[d.Key.Name]; !listed && d.Key.Ignored != "" {
				t.Errorf("the %s setting %s is described", kind, d.Key.Name)
			}
		}
	}
}

// A setting that is only copied into a field has no effect. The test compares the names of fields, not their types.
func TestSettings_TheirFieldsAreRead(t *testing.T) {
	var all, own strings.Builder
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		all.Write(text)
		if filepath.Base(filepath.Dir(path)) == "config" {
			own.Write(text)
		}
		return err
	})
	fields := regexp.MustCompile(`(\w+): +[\w.(]*\bv\[(.+?)\]`).FindAllStringSubmatch(own.String(), -1)
	if err != nil || len(fields) == 0 {
		t.Fatalf("found %d fields: %v", len(fields), err)
	}
	for _, field := range fields {
		if !strings.Contains(all.String(), "."+field[1]) {
			t.Errorf("nothing reads %s: implement %s, or mark it as ignored", field[1], field[2])
		}
	}
}
