package cluster_test

import (
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// A broker with the only replica of a partition starts once on an empty disk, long enough to become a voter with
// that disk. It then gets back its volume, or a backup from the same run that lacks the last records. Only the
// volume may be elected.
func TestVolume_ComesBackAfterAStartWithoutIt(t *testing.T) {
	for _, isBackup := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3200})
			c := f.Client()
			f.CreateTopic(c, "single", 1, 1)
			f.Produce(c, "single", 0, 0, 10)
			b := f.Leader(c, "single", 0)
			was, backup := b.Node.Identity().DirectoryID, b.CopyDisk()
			f.Produce(c, "single", 0, 10, 20)
			<-time.After(time.Second)
			mount := func(disk *vfs.Mem) {
				b.RestoreDisk(disk)
				f.StartAll()
				f.AwaitVoters(c, 3, b.Node.Identity().DirectoryID)
				<-time.After(3 * time.Second) // until the voters have stored what they know of each other's directories
			}
			b.Kill(1)
			volume := b.CopyDisk()
			mount(f.World.Host(b.Host, 3210).Disk)
			b.Kill(2)
			if isBackup {
				mount(backup)
				m, err := brokertest.Metadata(c, "single")
				if leader := m.Topics["single"].Partitions[0].Leader; err != nil || leader >= 0 || b.Node.Identity().DirectoryID == was {
					t.Errorf("the backup counts as the volume: leader %d, %v", leader, err)
				}
				b.Kill(3)
			}
			mount(volume)
			f.AwaitISR(c, "single", 0, 1)
			brokertest.WantValues(t, f.ReadAll("single", 0, 20), brokertest.Numbers(0, 20))
		})
	}
}
