package worlds_test

import (
	"bytes"
	"fmt"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
)

// privateText occurs in one value, or in one key, of the whole world.
type privateText string

const (
	privatePrefix = "PRIVATE-"
	privateDigits = 7
)

func (x *erasures) newText() privateText {
	return privateText(fmt.Sprintf("%s%0*d", privatePrefix, privateDigits, x.texts.Add(1)))
}

// sightings names, for each text, one file that contains it.
type sightings map[privateText]string

// search reads every file of every member and of the store, without letting time pass. With vfs.CrashKeep it sees what a
// program would read, and with vfs.CrashDrop what a power cut would leave of the disks.
func (x *erasures) search(kind vfs.CrashKind) sightings {
	found := sightings{}
	for _, b := range x.w.main.members() {
		x.w.must(found.addDisk(b.Host, b.CloneDisk(kind)))
	}
	if s := x.w.store; s != nil {
		x.w.must(found.addDisk("store", s.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})))
	}
	return found
}

func (s sightings) addDisk(host string, disk *vfs.Mem) error {
	disk.SetLatency(nil, nil)
	for dirs := []string{"/"}; len(dirs) > 0; dirs = dirs[1:] {
		entries, err := disk.ReadDir(dirs[0])
		if err != nil {
			return err
		}
		for _, e := range entries {
			name := path.Join(dirs[0], e.Name)
			if e.IsDir {
				dirs = append(dirs, name)
				continue
			}
			content, err := vfs.ReadFile(disk, name, 1<<30)
			if err != nil {
				return err
			}
			s.addCompressed(host+":"+name+" (compressed)", content)
			s.addPlain(host+":"+name, content)
		}
	}
	return nil
}

func (s sightings) addPlain(file string, content []byte) {
	const size = len(privatePrefix) + privateDigits
	for {
		at := bytes.Index(content, []byte(privatePrefix))
		if at < 0 || at+size > len(content) {
			return
		}
		s[privateText(content[at:at+size])] = file
		content = content[at+1:]
	}
}

// addCompressed looks for a batch at every position, so that it needs to know no format of a file.
func (s sightings) addCompressed(file string, content []byte) {
	const magicAt, magic = 16, 2
	for ; len(content) >= record.HeaderSize; content = content[1:] {
		skip := bytes.IndexByte(content[magicAt:], magic)
		if skip < 0 || len(content)-skip < record.HeaderSize {
			return
		}
		content = content[skip:]
		size := record.UncheckedHeader([record.HeaderSize]byte(content)).Size()
		if size <= record.HeaderSize || size > len(content) || record.Verify(content[:size]) != nil {
			continue
		}
		_ = record.Iterate(content[:size], 0, func(r record.Record) error { // The batch has passed its checksum.
			s.addPlain(file, r.Key)
			s.addPlain(file, r.Value)
			return nil
		})
	}
}
