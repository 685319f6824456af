package diskstallsvc

import (
	"context"
	"path"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/diskstall"
)

// Run probes the disk until ctx ends. It keeps sampling until the last probe write has returned.
func (p *Probe) Run(ctx context.Context) {
	writing, ended := context.WithCancel(context.Background())
	go func() {
		defer ended()
		p.runWrites(ctx)
	}()
	for clock.Wait(writing, p.o.Env.Clock, clock.ToNext(p.o.Env.Clock, diskstall.Tick), nil) {
		switch was, is := p.sample(); {
		case was.Hangs == 0 && is.Hangs > 0:
			p.o.Log.Error("the disk hangs: other brokers take over what they can until it answers again",
				"dir", p.o.Dir.Path(), "for", is.Hangs)
		case was.Hangs > 0 && is.Hangs == 0:
			p.o.Log.Warn("the disk answers again", "dir", p.o.Dir.Path(), "after", was.Hangs)
		}
	}
}

func (p *Probe) runWrites(ctx context.Context) {
	f := file{fs: p.o.Env.FS, name: path.Join(p.o.Dir.Path(), FileName), block: vfs.AlignedBlock(vfs.BlockSize)}
	defer f.close()
	var took time.Duration
	for clock.Wait(ctx, p.o.Env.Clock, max(0, probeInterval-took), nil) && ctx.Err() == nil {
		took = 0
		if p.o.Wanted() {
			took = p.measure(&f)
		}
	}
}
