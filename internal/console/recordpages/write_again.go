package recordpages

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/produce"
	"holdfast/internal/ops/scan"
)

type copyForm struct{ Action, Topic, Partition, Partitioner string }

func copyFormOf(action string, e row, input url.Values) copyForm {
	return copyForm{Action: action, Topic: cmp.Or(dialog.Field(input, "to"), e.Topic), Partition: input.Get("into"),
		Partitioner: input.Get("partitioner")}
}

type copyPlan struct {
	row    // row is the copy. It has no topic, because it is not stored yet.
	Source row
	To     plan.Write
	Target copyTarget
	Edits  edits
}

// writeAgain is the dialog that writes a record's key, value and headers once more, byte for byte.
func (p *pages) writeAgain(r *console.Request) (dialog.Dialog, error) {
	e, err := p.entryOf(r, listClip, p.decoders(r, keyType{}))
	if err == nil && !e.IsData() {
		err = console.NotFound("%s", e.Note())
	}
	f := copyFormOf(e.URL()+"/again", e, r.URL.Query())
	return dialog.Dialog{Title: "Write a record again", Section: "/topics", Back: e.URL(), Name: "again", Form: f,
		Propose: func() (dialog.Proposal, error) { return p.proposeCopy(r, e, f, edits{}) }}, err
}

func (p *pages) proposeCopy(r *console.Request, e row, f copyForm, changes edits) (dialog.Proposal, error) {
	target, err := p.targetOf(r, e, f, changes)
	if err != nil {
		return dialog.Proposal{}, err
	}
	p.checkSchemas(r, &changes, e.Entry, f.Topic)
	copied := row{Entry: changes.applyTo(e.Entry)}
	w, err := plan.WriteRecord(r.Context(), r.Conn,
		plan.WriteRequest{Topic: f.Topic, Partition: target.partition, HasKey: !copied.Key.IsNull()})
	if err := cmp.Or(err, w.Refusal); err != nil {
		return dialog.Proposal{}, err
	}
	source := dialog.Basis(e.Topic, e.Partition, e.Offset, e.Time, e.Key.Bytes, e.Value.Bytes, e.IsAborted(), changes.digest())
	shown, notice := copyPlan{copied, e, w, target, changes}, new(string)
	return dialog.Proposal{Plan: shown, LossKinds: append(w.Kinds(), source), Unchecked: target.unchecked, Button: "Write the record",
		Destructive: e.IsAborted() || w.IsCompacted, Next: e.URL(), ResultNotice: notice,
		Apply: func() (err error) {
			*notice, err = p.writeCopy(r, shown)
			if errors.Is(err, produce.ErrUnknownOutcome) {
				// The cause is not wrapped, so that its general advice does not replace this advice.
				return failure.WithFix(errors.New(err.Error()), "Look at the newest records of %s.", f.Topic)
			}
			return console.NotMade(err)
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
	record := kafkaRecord(c.Edits.applyTo(e.Entry))
	err = c.To.Apply(r.Context(), record)
	return fmt.Sprintf("The copy was acknowledged: topic %s, partition %d, offset %d. This page shows the original.",
		record.Topic, record.Partition, record.Offset), err
}
