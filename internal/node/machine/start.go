package machine

import (
	"context"
	"os"
	"runtime"

	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// Start starts the broker of this process. It fills in the options that depend on the real machine, and calls
// node.Start.
func Start(ctx context.Context, o node.Options) (*Running, error) {
	if err := relaxTimers(); err != nil {
		o.Log.Debug("the slack of timers cannot be set, so that small batches cost more processor time", "error", err)
	}
	ground := env.NewReal()
	if runtime.GOOS == "darwin" {
		ground.FS = vfs.Flushing{}
	}
	o.Env, o.DataDir, o.DNS = plantedEnv(ground), o.Config.DataDir, systemDNS{}
	o.OnlyOurs, o.Faults, o.Ephemeral = onlyOurs, os.Getenv("HOLDFAST_FAULT"), Ephemeral(o.DataDir)
	n, err := node.Start(ctx, o)
	if err != nil {
		return nil, err
	}
	warnHiddenPageCache(o.Log)
	go warnUnboundPorts(ctx, o.Log, o.Config.Listeners)
	return &Running{n, make([]byte, heapFloor)}, nil
}

// heapFloor is the size of a heap ballast, which is never touched and so uses no physical memory. Go collects
// garbage whenever the heap has doubled. A broker's live heap is only a few megabytes, so without the ballast,
// collections would run many times a second under load and add to produce latency.
const heapFloor = 8 << 20

// Running is the started broker of this process, together with its heap ballast.
type Running struct {
	*node.Node
	floor []byte
}
