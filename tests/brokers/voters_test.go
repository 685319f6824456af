package brokers_test

import (
	"testing"
	"time"
)

// TestVoters_OneThatIsGoneIsReplaced: of four brokers three vote. One of them is gone for
// good; the fourth gets its vote, so that the next death stops nothing. The one that
// comes back all the same takes part without a vote.
func TestVoters_OneThatIsGoneIsReplaced(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 700, 4)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 4)
		f.produce(c, "orders", 0, 0, 10)
		f.awaitVoters(c, 3, f.boxes[0].node.Identity().DirectoryID)
		f.boxes[1].kill(1)
		f.produce(c, "orders", 0, 10, 20)
		<-time.After(6 * time.Minute)
		f.awaitVoters(c, 3, f.boxes[3].node.Identity().DirectoryID)
		f.boxes[2].kill(2)
		<-time.After(5 * time.Second)
		f.createTopic(c, "later", 1, 1) // which two of three voters have to decide
		f.produce(c, "later", 0, 0, 10)
		f.startAll()
		f.awaitISR(c, "orders", 0, 4)
		f.awaitVoters(c, 3, f.boxes[3].node.Identity().DirectoryID)
		f.boxes[0].kill(3)
		f.produce(c, "orders", 0, 20, 30)
		wantValues(t, f.readAll("orders", 0, 30), numbers(0, 30))
		f.startAll()
	})
}
