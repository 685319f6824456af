package groupsvc

import "context"

// Start begins to host groups, until Close. When it returns, every partition that
// is led here is at least loading: who asks then is told to wait, not that there
// is nothing.
func (c *Coordinator) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	c.stop = cancel
	c.host.Start()
	c.group.Go(func() { c.runExpire(ctx) })
	c.group.Go(func() { c.runAssign(ctx) })
}

// runAssign gives each target assignment a goroutine, so that a slow one holds up no other group.
func (c *Coordinator) runAssign(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.assigner.kick:
		}
		for _, a := range c.assigner.take(c.host.Shards()) {
			c.group.Go(func() { c.assign(ctx, a) })
		}
	}
}

// runExpire is the goroutine that lets offsets expire. It waits for the controller, and groups must not.
func (c *Coordinator) runExpire(ctx context.Context) {
	for c.sleep(ctx, c.o.Broker.Settings().OffsetsRetentionCheck) == nil {
		c.expire(ctx)
	}
}

// Close ends the work. Whoever waits is told to find the coordinator again.
func (c *Coordinator) Close() {
	if c.stop == nil {
		return
	}
	c.stop()
	c.group.Wait()
	c.host.Close()
}
