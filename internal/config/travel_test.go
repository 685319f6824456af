package config_test

import (
	"slices"
	"testing"

	"holdfast/internal/config"
)

func TestTravel_EverySettingWithAnEffectDeclaresIt(t *testing.T) {
	for _, k := range slices.Concat(config.TopicKeys(), config.BrokerKeys(), config.GroupKeys()) {
		if k.Travel.Way == 0 && k.Ignored == "" {
			t.Errorf("the row of %s needs Travel: copied, compared or local", k.Name)
		}
	}
}

// Backups and mirrors have code of their own for the one broker setting that they copy.
func TestTravel_OnlyThePauseIsACopiedBrokerSetting(t *testing.T) {
	for _, k := range config.BrokerKeys() {
		if isCopied := k.Travel.Way == config.Copied; isCopied != (k.Name == config.DeletionPausedKey) {
			t.Errorf("%s is copied: %t", k.Name, isCopied)
		}
	}
}
