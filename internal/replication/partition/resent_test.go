package partition_test

import (
	"fmt"
	"path"
	"testing"

	"holdfast/internal/platform/vfs"
)

// Whichever byte of a batch is corrupted under a running leader, the leader must detect it when the follower
// rejects the batch and fetches it again.
func TestResent_TheLeaderFindsWhatAFollowerRefuses(t *testing.T) {
	// Byte positions in the base offset, length, leader epoch, magic byte, CRC, last offset delta, and a record.
	for _, at := range []int64{0, 7, 8, 11, 15, 16, 18, 26, 65} {
		for _, behind := range []int{0, 1} {
			t.Run(fmt.Sprintf("byte %d, %d batches behind it", at, behind), func(t *testing.T) { corruptAndResend(t, at, behind) })
		}
	}
}

func corruptAndResend(t *testing.T, at int64, behind int) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a)
	a.produce("sound")
	b.fetch()
	at += a.Log().Size()
	for range 1 + behind {
		a.produce("value")
	}
	c.must(a.Log().WriteOut())
	name := path.Join(a.Log().Dir(), "00000000000000000000.log")
	stored, err := vfs.ReadFile(a.ground.FS, name, 1<<30)
	c.must(err)
	f, err := a.ground.FS.OpenFile(name, vfs.Write)
	c.must(err)
	defer f.Close()
	_, err = f.WriteAt([]byte{stored[at] ^ 1}, at)
	c.must(err)
	for range 2 {
		if b.ask().arrive() == nil {
			t.Fatal("the follower takes the batch")
		}
	}
	if found := a.Log().Wounds(); len(found) != 1 || found[0].From != 1 {
		t.Errorf("the leader has found %+v", found)
	}
}
