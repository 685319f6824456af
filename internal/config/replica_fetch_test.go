package config_test

import (
	"strings"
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

func TestReplicaFetch_CheckWarnsOfSlowAndCappedValues(t *testing.T) {
	for _, test := range []struct{ key, value, want string }{
		{"replica.fetch.max.bytes", "1048576", "remove it"},
		{"replica.fetch.max.bytes", "10485760", ""},
		{"num.replica.fetchers", "1", "remove it"},
		{"num.replica.fetchers", "4", ""},
		{"num.replica.fetchers", "64", "counts as 16"},
	} {
		got := config.CheckSources(config.Sources{File: []config.Setting{{Key: test.key, Value: test.value}}})[0]
		if got.Verdict != config.VerdictAccepted || !strings.Contains(got.Text, test.want) || test.want == "" && got.Text != "" {
			t.Errorf("%+v, want %q", got, test.want)
		}
	}
}
