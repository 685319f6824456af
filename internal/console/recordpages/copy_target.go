package recordpages

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/console"
	"holdfast/internal/ops/produce"
	"holdfast/internal/ops/scan"
)

// keySearchTime limits the search for the other records with a copy's key.
const keySearchTime = time.Second

// copyTarget is the partition that a copy goes to, and what is known about the partitions of its key's other records.
type copyTarget struct {
	partition int32
	Elsewhere *row   // Elsewhere is a record with the same key in another partition, if one was found.
	Mismatch  string // Mismatch says that the topic's keys do not match the partitioner.
	unchecked []string
}

// targetOf chooses the partition for a copy of e. Without a partition in the form, the key chooses it, unless the topic and
// the key stay the same.
func (p *pages) targetOf(r *console.Request, e row, f copyForm, changes edits) (copyTarget, error) {
	chosen, err := parsePartition(f.Partition)
	if err != nil {
		return copyTarget{}, err
	}
	partitioner, err := produce.ParsePartitioner(f.Partitioner)
	if err != nil {
		return copyTarget{}, err
	}
	_, hasNewKey := changes.replaced[keyID]
	if f.Topic == e.Topic && !hasNewKey && (chosen < 0 || chosen == e.Partition) {
		return copyTarget{partition: e.Partition}, nil
	}
	topic, err := scan.OpenTopic(r.Context(), r.Conn.Client, f.Topic)
	if err != nil {
		return copyTarget{}, err
	}
	key := changes.applyTo(e.Entry).Key
	if key.IsClipped() {
		whole, err := p.entryOf(r, scan.Clip{Key: wholeClip.Key}, scan.Decoders{})
		if err != nil {
			return copyTarget{}, err
		}
		key = whole.Key
	}
	t, count := copyTarget{partition: chosen}, max(1, len(topic.Partitions))
	switch {
	case chosen < 0 && key.IsNull():
		t.partition = e.Partition % int32(count) // A random partition would differ between the plan and its confirmation.
	case chosen < 0:
		t.partition = partitioner.Partition(key.Bytes, count)
		t.Mismatch = partitioner.Check(r.Context(), topic)
	}
	if key.Size > 0 && count > 1 {
		t.findKey(r, p.scanner, topic, key.Bytes)
	}
	return t, nil
}

// findKey searches the other partitions for the key, newest records first.
func (t *copyTarget) findKey(r *console.Request, s *scan.Scanner, topic *scan.Topic, key []byte) {
	const question = "whether other partitions have records with this key, because "
	if !topic.MayRead() {
		t.unchecked = []string{question + "you may not read the topic"}
		return
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(topic.Partitions)), func(n int32) bool { return n == t.partition })
	all, _ := scan.Begin(r.Context(), topic, scan.Start{Partitions: others}) // A partition that has failed stays in page.Left.
	page, err := s.Run(r.Context(), topic, scan.Query{Cursor: all, Backward: true, Filter: scan.Filter{Key: scan.Text{key}},
		Limit: 1, Time: keySearchTime})
	switch {
	case err != nil:
		t.unchecked = []string{fmt.Sprint(question, err)}
	case len(page.Entries) > 0 && page.Entries[0].Kind == scan.Data:
		t.Elsewhere = &row{Entry: page.Entries[0], Topic: topic.Topic}
	case len(page.Left) > 0, len(page.Entries) > 0:
		t.unchecked = []string{question + "a short search could not read all their records"}
	}
}
