package brokers_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"holdfast/internal/cluster/lifecycle"
)

// TestTwin_ACopyOfALiveBrokerDoesNotStart: somebody copies the directory of a broker that
// runs, and starts the copy elsewhere. It says why it does not start, and the broker that
// was there goes on.
func TestTwin_ACopyOfALiveBrokerDoesNotStart(t *testing.T) {
	for who := range 3 {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, uint64(600+who*20), 3)
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			f.createTopic(c, "orders", 3, 1)
			f.createTopic(c, "kept", 1, 3)
			f.produce(c, "kept", 0, 0, 10)
			b := f.boxes[who]
			twin := &box{f: f, id: b.id, host: "elsewhere", ground: f.world.Host("elsewhere", uint64(610+who*20))}
			twin.restore(b.copyDisk())
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
			defer cancel()
			if err := twin.start(ctx); !errors.As(err, new(*lifecycle.TwinError)) {
				t.Errorf("copy of broker %d: %v", b.id, err)
			}
			<-time.After(5 * time.Second)
			for partition := range int32(3) {
				f.produce(c, "orders", partition, 0, 5) // one copy each: every broker leads one
			}
			f.produce(c, "kept", 0, 10, 20)
			wantValues(t, f.readAll("kept", 0, 20), numbers(0, 20))
		})
	}
}
