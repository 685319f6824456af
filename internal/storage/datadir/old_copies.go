package datadir

import (
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// OldCopy is a log directory that Remove or Renew has set aside. The directory stays until DropDamaged deletes it.
type OldCopy struct {
	Dir string // the directory's name within the data directory
	ID  kafka.TopicIDPartition
	// Renewed is the leader epoch that was passed to Renew, or NoLeaderEpoch if Renew did not make this copy.
	Renewed kafka.LeaderEpoch
}

// OldCopies lists the log directories that Remove or Renew has set aside.
func (d *Dir) OldCopies() (list []OldCopy, _ error) {
	entries, err := d.o.Env.FS.ReadDir(d.o.Dir)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", d.o.Dir, err)
	}
	for _, e := range entries {
		id, kept := parseDamaged(e.Name)
		c := OldCopy{Dir: e.Name, ID: id, Renewed: kafka.NoLeaderEpoch}
		if _, mark, marked := strings.Cut(e.Name, renewedMark); marked {
			_, _ = fmt.Sscanf(mark, "%d", &c.Renewed) // if the name has no number, Renewed stays NoLeaderEpoch
		}
		if e.IsDir && kept {
			list = append(list, c)
		}
	}
	return list, nil
}

// DropDamaged deletes each set-aside log directory for which the callback `done` returns true.
func (d *Dir) DropDamaged(done func(id kafka.TopicIDPartition, renewed kafka.LeaderEpoch) bool) error {
	copies, err := d.OldCopies()
	for _, c := range copies {
		if !done(c.ID, c.Renewed) {
			continue
		}
		if err := d.dropCopy(c.Dir); err != nil {
			return fmt.Errorf("delete %s: %w", c.Dir, err)
		}
		d.o.Log.Info("deleting a damaged log that was set aside", "dir", c.Dir)
	}
	return err
}
