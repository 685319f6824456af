package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// Copy is a directory or file in the data directory that has records of one partition.
type Copy struct {
	Path  string
	Topic string        // Topic is the name that the topic was created with, or empty if that is not known.
	ID    kafka.TopicID // ID is zero if it is not known.
	// IsTrash is true for a directory that is being deleted.
	IsTrash bool
	// InJournal is true for entries in a file that other logs need too.
	InJournal bool
}

var (
	// logName matches the names of logs, also of those that are set aside.
	logName = regexp.MustCompile(`^(.+)-\d+(?:\.[\w+-]+-(?:delete|stray|damaged))?$`)
	// These match the names below KeptName: a log's records, with its topic and id, and the metadata that a recovery has saved.
	keptRecordsName  = regexp.MustCompile(`^(.+)-\d+\.([\w-]{22})\.-?\d+\.\d+$`)
	keptMetadataName = regexp.MustCompile(`^metadata\.(?:0|\d+-[0-9a-f]{12})(?:\.tmp)?$`)
)

// Copies lists the logs, everything that was set aside, and the journal entries of logs that are not open.
func (d *Dir) Copies() (list []Copy, _ error) {
	known := map[string]Copy{}
	d.mu.Lock()
	for l := range d.mu.logs {
		known[l.Dir()] = Copy{Path: l.Dir(), Topic: l.Topic(), ID: l.Key().TopicID}
	}
	for key := range d.mu.unread {
		list = append(list, Copy{Path: path.Join(d.o.Dir, journalName), ID: key.TopicID, InJournal: true})
	}
	for key := range d.mu.asideKeys {
		list = append(list, Copy{Path: path.Join(d.o.Dir, asideName), ID: key.TopicID, InJournal: true})
	}
	d.mu.Unlock()
	for _, dir := range []string{d.o.Dir, path.Join(d.o.Dir, KeptName)} {
		entries, err := d.o.Env.FS.ReadDir(dir)
		if err == nil { // A power cut would otherwise bring back directories that are not listed.
			err = d.o.Env.FS.SyncDir(dir)
		}
		if err != nil && (dir == d.o.Dir || !errors.Is(err, fs.ErrNotExist)) {
			return nil, fmt.Errorf("list %s: %w", dir, err)
		}
		for _, e := range entries {
			name := path.Join(dir, e.Name)
			c, isOpen := known[name]
			switch parts := logName.FindStringSubmatch(e.Name); {
			case isOpen:
				list = append(list, c)
			case dir == d.o.Dir && parts != nil && e.IsDir:
				list = append(list, d.describeCopy(name, parts[1], ""))
			case dir != d.o.Dir && !keptMetadataName.MatchString(e.Name):
				list = append(list, d.describeKept(name))
			}
		}
	}
	return list, nil
}

// describeKept identifies an entry of KeptName. One with an unknown name may have the records of any topic.
func (d *Dir) describeKept(name string) Copy {
	tail, isTail := parseTail(strings.TrimSuffix(strings.TrimSuffix(path.Base(name), unreported), draftSuffix))
	if isTail {
		c := Copy{Path: name, ID: tail.ID.TopicID}
		if len(tail.label) < labelMax {
			c.Topic = strings.TrimSuffix(tail.label, fmt.Sprint("-", tail.ID.Partition))
		}
		return c
	}
	if parts := keptRecordsName.FindStringSubmatch(path.Base(name)); parts != nil {
		return d.describeCopy(name, parts[1], parts[2])
	}
	c := d.describeCopy(name, "", "")
	c.IsTrash = false // The broker deletes nothing there.
	return c
}

// describeCopy identifies a directory by its identity file, or else by the topic and the id in its name.
func (d *Dir) describeCopy(dir, topic, id string) Copy {
	c := Copy{Path: dir, Topic: topic, IsTrash: strings.HasSuffix(dir, trashSuffix)}
	if identity, err := logfile.ReadIdentity(d.o.Env.FS, dir); err == nil {
		c.Topic, c.ID = identity.Topic, identity.Key.TopicID
	} else if damaged, is := parseDamaged(path.Base(dir)); is {
		c.Topic, c.ID = "", damaged.TopicID
	} else if parsed, err := kafka.ParseUUID(id); err == nil {
		c.ID = kafka.TopicID(parsed)
	}
	if len(path.Base(dir)) >= nameMax && c.Topic == topic { // The name has only the beginning of the topic's name.
		c.Topic = ""
	}
	return c
}
