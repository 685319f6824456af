//go:build rig

package datadir

import (
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/tests/harness/rig"
)

// TestModelBesideVolume checks the disk model against ext4 on the simulated block device, in real time.
func TestModelBesideVolume(t *testing.T) {
	if *modelFor == 0 {
		t.Skip("a benchmark: run it with -model 20s")
	}
	t.Cleanup(rig.RemoveBuilds)
	volume := rig.NewVolume(t, 1024+128*int(modelFor.Seconds()))
	if err := volume.Set(rig.CloudVolume); err != nil {
		t.Fatal(err)
	}
	load := writeLoad{logs: 100, duration: *modelFor}
	measured := load.run(t, env.NewReal(), volume.Path()+"/data", func() traffic {
		total := must(volume.Traffic())
		return traffic{total.Requests, total.Bytes}
	})
	t.Logf("measured: %v", measured)
	if ratio := load.model(t, basicVolume).rate() / measured.rate(); ratio < 0.8 || ratio > 1.25 {
		t.Errorf("the modelled throughput is %.2f times the measured one", ratio)
	}
}
