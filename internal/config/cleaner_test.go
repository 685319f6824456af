package config_test

import (
	"testing"

	"holdfast/internal/config"
)

func TestCleanerIn_FollowsTheContainerUnlessSet(t *testing.T) {
	for _, c := range []struct {
		name         string
		flags        []config.Setting
		memory, want int64
	}{
		{"no container", nil, 0, (128 << 20) * 9 / 10},
		{"1 GiB", nil, 1 << 30, (128 << 20) * 9 / 10},
		{"256 MiB", nil, 256 << 20, 32 << 20},
		{"two threads", []config.Setting{{Key: "log.cleaner.threads", Value: "2"}}, 256 << 20, 16 << 20},
		{"set", []config.Setting{{Key: "log.cleaner.dedupe.buffer.size", Value: "100000000"}}, 256 << 20, 90_000_000},
	} {
		b, _, err := config.Load(config.Sources{Flags: c.flags, Hostname: "broker"})
		if err != nil {
			t.Fatal(err)
		}
		if got := b.CleanerIn(c.memory).KeyMemory; got != c.want {
			t.Errorf("%s: %d bytes for keys, want %d", c.name, got, c.want)
		}
	}
}
