// Package machine fits a broker to the real machine: its disks and timers, its container, and the service manager.
// Labs and tests call node.Start with a simulated one.
package machine

import (
	"context"
	"os"
	"runtime"

	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// Start is node.Start for the broker of this process. It fills in the options that depend on the machine.
func Start(ctx context.Context, o node.Options) (*Running, error) {
	if err := relaxTimers(); err != nil {
		o.Log.Debug("the slack of timers cannot be set, so that small batches cost more processor time", "error", err)
	}
	ground := env.NewReal()
	if runtime.GOOS == "darwin" {
		ground.FS = vfs.Flushing{}
	}
	o.Env, o.DataDir = plantedEnv(ground), o.Config.DataDir
	o.OnlyOurs, o.Faults, o.Ephemeral = onlyOurs, os.Getenv("HOLDFAST_FAULT"), Ephemeral(o.DataDir)
	n, err := node.Start(ctx, o)
	if err != nil {
		return nil, err
	}
	go warnUnheard(ctx, o.Log, o.Config.Listeners)
	return &Running{n, make([]byte, heapFloor)}, nil
}

// heapFloor is a part of the heap that nobody touches, so that it costs no memory.
// Garbage is collected when the heap has doubled: with the few megabytes that a
// broker holds that would be many times a second under load, each time at the cost of
// whoever waits for an acknowledgement.
const heapFloor = 8 << 20

// Running is the broker of this process.
type Running struct {
	*node.Node
	floor []byte
}
