package recordpages

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/produce"
	"holdfast/internal/ops/scan"
)

type copyForm struct{ Action, Topic, Partition, Partitioner string }

type copyPlan struct {
	row
	To        string
	Partition int32 // Partition is the partition of the copy, or -1 if the key chooses it.
	// IsCompacted is true if the target topic is compacted, and MayBeCompacted if its settings could not be read.
	IsCompacted, MayBeCompacted bool

	Partitioner produce.Partitioner
	KeyWarning  string // KeyWarning says that the target's keys do not match the partitioner.
}

// Source returns the record that is copied.
func (c copyPlan) Source() row { return c.row }

// writeAgain is the dialog that writes a record's key, value and headers once more, byte for byte.
func (p *pages) writeAgain(r *console.Request) (dialog.Dialog, error) {
	e, err := p.entryOf(r, listClip, p.decoders(r, keyType{}))
	if err == nil && !e.IsData() {
		err = console.NotFound("%s", e.Note())
	}
	q := r.URL.Query()
	f := copyForm{Action: e.URL() + "/again", Topic: cmp.Or(strings.TrimSpace(q.Get("to")), e.Topic), Partition: q.Get("into"),
		Partitioner: q.Get("partitioner")}
	return dialog.Dialog{Title: "Write a record again", Section: "/topics", Back: e.URL(), Name: "again", Form: f,
		Propose: func() (dialog.Proposal, error) { return p.proposeCopy(r, e, f) }}, err
}

func (p *pages) proposeCopy(r *console.Request, e row, f copyForm) (dialog.Proposal, error) {
	target, err := scan.OpenTopic(r.Context(), r.Conn.Client, f.Topic)
	if err == nil {
		err = r.NeedOnTopic(target.TopicDetail, kadm.OpWrite)
	}
	if err != nil {
		return dialog.Proposal{}, err
	}
	shown := copyPlan{row: e, To: target.Topic}
	if shown.Partition, err = parsePartition(f.Partition); err != nil {
		return dialog.Proposal{}, err
	}
	if shown.Partitioner, err = produce.ParsePartitioner(f.Partitioner); err != nil {
		return dialog.Proposal{}, err
	}
	switch {
	case int(shown.Partition) >= len(target.Partitions):
		return dialog.Proposal{}, failure.Usagef("topic %s has the partitions 0 to %d", target.Topic, len(target.Partitions)-1)
	case shown.Partition < 0 && target.Topic == e.Topic:
		shown.Partition = e.Partition
	case shown.Partition < 0 && !e.Key.IsNull():
		shown.KeyWarning = shown.Partitioner.Check(r.Context(), r.Conn.Client, target.Topic)
	}
	// The settings are requested only with the permission, because a denied request would appear in the audit log.
	if shown.MayBeCompacted = r.NeedOnTopic(target.TopicDetail, kadm.OpDescribeConfigs) != nil; !shown.MayBeCompacted {
		all, err := plan.SettingsOf(r.Context(), r.Admin, target.Topic)
		shown.IsCompacted, shown.MayBeCompacted = all[target.Topic].IsCompacted(), cmp.Or(err, all[target.Topic].Err) != nil
	}
	basis := dialog.Basis(e.Topic, e.Partition, e.Offset, e.Time, e.Key.Bytes, e.Value.Bytes, e.IsAborted(), target.ID, shown.Partition,
		shown.IsCompacted, shown.Partitioner)
	notice := new(string)
	return dialog.Proposal{Plan: shown, LossKinds: []plan.Kind{basis}, Button: "Write the record",
		Destructive: e.IsAborted() || shown.IsCompacted, Next: e.URL(), ResultNotice: notice,
		Apply: func() (err error) {
			*notice, err = p.writeCopy(r, shown)
			return err
		}}, nil
}

// writeCopy reads the whole record, writes the copy, and returns the notice that says where the copy is.
func (p *pages) writeCopy(r *console.Request, c copyPlan) (string, error) {
	if err := p.beginDownload(r); err != nil {
		return "", err
	}
	defer p.endDownload()
	e, err := p.entryOf(r, wholeClip, scan.Decoders{})
	if err != nil {
		return "", err
	}
	if !e.IsData() || !isWhole(e.Entry) {
		return "", failure.Usagef("the record cannot be read in full, or has more than %d headers; nothing was written", wholeClip.Headers)
	}
	record := kafkaRecord(e.Entry)
	record.Topic, record.Partition, record.Timestamp = c.To, c.Partition, r.Conn.Clock.Now()
	err = produce.ProduceOne(r.Context(), r.Conn.Client, record, c.Partitioner)
	if errors.Is(err, produce.ErrUnknownOutcome) {
		// The cause is not wrapped, so that its general advice does not replace this advice.
		err = failure.WithFix(errors.New(err.Error()), "Look at the newest records of %s before you write the record again.", c.To)
	}
	return fmt.Sprintf("The copy was acknowledged: topic %s, partition %d, offset %d. This page shows the original.",
		record.Topic, record.Partition, record.Offset), err
}
