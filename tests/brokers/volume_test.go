package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
)

// A broker with the only replica of a partition starts once on an empty disk, long enough to become a voter with
// that disk. It then gets back its volume, or a backup from the same run that lacks the last records. Only the
// volume may be elected.
func TestVolume_ComesBackAfterAStartWithoutIt(t *testing.T) {
	for _, isBackup := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 3200, 3)
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			f.createTopic(c, "single", 1, 1)
			f.produce(c, "single", 0, 0, 10)
			b := f.leader(c, "single", 0)
			was, backup := b.node.Identity().DirectoryID, b.copyDisk()
			f.produce(c, "single", 0, 10, 20)
			<-time.After(time.Second)
			mount := func(disk *vfs.Mem) {
				b.restore(disk)
				f.startAll()
				f.awaitVoters(c, 3, b.node.Identity().DirectoryID)
				<-time.After(3 * time.Second) // until the voters have stored what they know of each other's directories
			}
			b.kill(1)
			volume := b.copyDisk()
			mount(f.world.Host(b.host, 3210).Disk)
			b.kill(2)
			if isBackup {
				mount(backup)
				m, err := metadata(c, "single")
				if leader := m.Topics["single"].Partitions[0].Leader; err != nil || leader >= 0 || b.node.Identity().DirectoryID == was {
					t.Errorf("the backup counts as the volume: leader %d, %v", leader, err)
				}
				b.kill(3)
			}
			mount(volume)
			f.awaitISR(c, "single", 0, 1)
			wantValues(t, f.readAll("single", 0, 20), numbers(0, 20))
		})
	}
}
