package config_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestCheck_PolicyClassesAreUnsafeAndNameTheFloor(t *testing.T) {
	for _, key := range []string{"create.topic.policy.class.name", "alter.config.policy.class.name"} {
		for value, want := range map[string]bool{"com.example.Policy": true, "": false} {
			found := config.CheckSources(config.Sources{File: []config.Setting{{Key: key, Value: value}}})
			got := slices.ContainsFunc(found, func(f config.Finding) bool {
				return f.Verdict == config.VerdictUnsafe && strings.Contains(f.Text, config.FloorReplicasKey)
			})
			if got != want {
				t.Errorf("%s=%s: %+v", key, value, found)
			}
		}
	}
}

func TestFloor_IsNotSetInAFile(t *testing.T) {
	for _, key := range config.FloorKeys() {
		k, _ := config.BrokerKey(key)
		_, _, err := config.Load(config.Sources{File: []config.Setting{{Key: key, Value: k.Default}}})
		if err == nil || !strings.Contains(err.Error(), "holdfast cluster config set "+key) {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestFloorOf_DefaultsAreOffAndInvalidValuesAreNot(t *testing.T) {
	for _, key := range config.FloorKeys() {
		k, _ := config.BrokerKey(key)
		if !config.FloorOf(map[string]string{key: k.Default}).IsOff() || config.FloorOf(map[string]string{key: "?"}).IsOff() {
			t.Errorf("%s: want the default to refuse nothing, and an invalid value to refuse weak topics", key)
		}
	}
}
