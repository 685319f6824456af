package config_test

import (
	"testing"

	"holdfast/internal/config"
)

func TestReplicaFetch_OnlyExplicitValuesCountAndNoneIsRefused(t *testing.T) {
	if got := config.Default().ReplicaFetch; got != (config.ReplicaFetch{}) {
		t.Errorf("without settings: %+v", got)
	}
	for text, want := range map[string]config.ReplicaFetch{
		"-1":         {},
		"0":          {},
		"1":          {Sessions: 1, PartitionBytes: 64 << 10},
		"1048576":    {Sessions: 16, PartitionBytes: 1 << 20},
		"2147483647": {Sessions: 16, PartitionBytes: 32 << 20},
	} {
		b, _, err := config.Load(config.Sources{Flags: []config.Setting{
			{Key: "num.replica.fetchers", Value: text}, {Key: "replica.fetch.max.bytes", Value: text}}})
		if err != nil {
			t.Fatal(err)
		}
		if b.ReplicaFetch != want {
			t.Errorf("with %s: %+v, want %+v", text, b.ReplicaFetch, want)
		}
	}
}
