package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
)

func TestRequestUploads_LastsUntilABreak(t *testing.T) {
	w := archiving(t)
	id := w.nextManifest().ID
	request := controller.RequestUploads{Claim: firstClaim, Requests: []controller.UploadRequest{{ID: id, Cleaned: 8, Reaped: 4}}}
	w.mustDo(request)
	if m := w.image.Manifest(id); m != nil {
		t.Fatalf("manifest = %+v, want none before the first upload", m)
	}
	w.accepts(w.nextManifest())
	inFlight := w.nextManifest()
	w.mustDo(request)
	w.mustDo(controller.RequestUploads{Claim: firstClaim, Requests: []controller.UploadRequest{{ID: id, Cleaned: 2, Reaped: 5}}})
	w.accepts(inFlight)
	if m := w.image.Manifest(id); m.Version != inFlight.Version || m.WantedCleaned != 8 || m.WantedReaped != 5 {
		t.Errorf("manifest = %+v, want the offered version with the highest requests, 8 and 5", m)
	}
	broken := w.nextManifest()
	broken.Break = broken.Version
	if !w.accepts(broken) {
		t.Errorf("manifest after a break = %+v, want no request", w.image.Manifest(id))
	}
}

func TestOfferManifests_NotesWhatWasLowered(t *testing.T) {
	for name, lower := range map[string]func(*meta.Manifest){
		"cleaned": func(m *meta.Manifest) { m.Cleaned-- },
		"reaped":  func(m *meta.Manifest) { m.Reaped-- },
		"start":   func(m *meta.Manifest) { m.Start-- },
	} {
		w, want := archiving(t), int64(0)
		for step := range 4 {
			m := w.nextManifest()
			m.Start, m.Cleaned, m.Reaped = 2, 8, 4
			if step == 2 {
				lower(&m)
				want = m.Version
			}
			w.accepts(m)
			if got := w.image.Manifest(m.ID).Lowered; got != want {
				t.Errorf("%s, step %d: lowered = %d, want %d", name, step, got, want)
			}
		}
	}
}
