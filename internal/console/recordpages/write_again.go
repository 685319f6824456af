package recordpages

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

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
	To plan.Write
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
	partition, badPartition := parsePartition(f.Partition)
	partitioner, badPartitioner := produce.ParsePartitioner(f.Partitioner)
	if err := cmp.Or(badPartition, badPartitioner); err != nil {
		return dialog.Proposal{}, err
	}
	if partition < 0 && f.Topic == e.Topic {
		partition = e.Partition
	}
	w, err := plan.WriteRecord(r.Context(), r.Conn,
		plan.WriteRequest{Topic: f.Topic, Partition: partition, Partitioner: partitioner, HasKey: !e.Key.IsNull()})
	if err := cmp.Or(err, w.Refusal); err != nil {
		return dialog.Proposal{}, err
	}
	source := dialog.Basis(e.Topic, e.Partition, e.Offset, e.Time, e.Key.Bytes, e.Value.Bytes, e.IsAborted())
	shown, notice := copyPlan{e, w}, new(string)
	return dialog.Proposal{Plan: shown, LossKinds: append(w.Kinds(), source), Button: "Write the record",
		Destructive: e.IsAborted() || w.IsCompacted, Next: e.URL(), ResultNotice: notice,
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
	err = c.To.Apply(r.Context(), record)
	if errors.Is(err, produce.ErrUnknownOutcome) {
		// The cause is not wrapped, so that its general advice does not replace this advice.
		err = failure.WithFix(errors.New(err.Error()), "Look at the newest records of %s before you write the record again.", c.To.Topic)
	}
	return fmt.Sprintf("The copy was acknowledged: topic %s, partition %d, offset %d. This page shows the original.",
		record.Topic, record.Partition, record.Offset), err
}
