package mirrorrounds_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorrounds"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// mutant names a rule that the model's controller breaks on purpose.
type mutant string

const (
	sound         mutant = ""
	offsetsLast   mutant = "offsets are read after the ends"
	inputOnly     mutant = "a round waits only for the topics that a group reads"
	trimsTooEarly mutant = "a start counts after one round"
	trimsAtOnce   mutant = "a start counts at once"
)

var topics = []mirrorrounds.Topic{{Name: "input", ID: kafka.TopicID{1}, Partitions: 1},
	{Name: "results", ID: kafka.TopicID{2}, Partitions: 1}}

// model is a mirrored stream processing job. At the source it writes one result per input record, commits, and
// deletes the input that it has read.
type model struct {
	mutant mutant
	now    time.Time

	input, results, committed, purged kafka.Offset // offsets at the source
	copied                            [2]kafka.Offset
	position, start                   kafka.Offset // the committed offset and the input's log start offset on the mirror

	round mirrorrounds.Round
	trim  mirrorrounds.Trim
	ended int64
	// the source's results end offset at the start of the current round, and of the last completed round
	began, vouched kafka.Offset
}

func (m *model) groups() []mirrorsource.Group {
	return []mirrorsource.Group{{Name: "job", Commits: []mirrorsource.Commit{{Topic: "input", Offset: m.committed}}}}
}

func (m *model) progress() map[kafka.TopicIDPartition]mirrorcall.Progress {
	all := map[kafka.TopicIDPartition]mirrorcall.Progress{}
	for i, end := range []kafka.Offset{m.input, m.results} {
		all[kafka.TopicIDPartition{TopicID: topics[i].ID}] = mirrorcall.Progress{State: mirrorcall.Copying, End: m.copied[i],
			Reached: m.copied[i], SourceEnd: end}
	}
	return all
}

func (m *model) control() {
	switch r := &m.round; r.Step() {
	case mirrorrounds.ReadOffsets:
		m.began = m.results
		r.SetOffsets(m.groups())
	case mirrorrounds.FollowTopics:
		r.SetTopics(topics)
		if m.mutant == inputOnly {
			r.SetTopics(topics[:1])
		}
	case mirrorrounds.ReadEnds:
		r.SetStarts(mirrorsource.Offsets{"input": {m.purged}, "results": {0}})
		r.SetEnds(mirrorsource.Offsets{"input": {m.input}, "results": {m.results}}, m.now)
	case mirrorrounds.AwaitEnds:
		r.CheckProgress(m.progress(), m.now)
	case mirrorrounds.CopySchemas:
		r.SetSchemaGap(nil)
	case mirrorrounds.CommitOffsets:
		if m.mutant == offsetsLast {
			r.SetOffsets(m.groups())
		}
		m.position = r.Commits(nil)[0].Commits[0].Offset
	case mirrorrounds.Ended:
		m.round, m.ended, m.vouched = mirrorrounds.Round{}, m.ended+1, m.began
	}
}

func (m *model) followStart() {
	switch m.mutant {
	case trimsAtOnce:
		m.start = m.purged
	case trimsTooEarly:
		m.start = m.trim.Allowed(m.purged, 2*m.ended)
	default:
		m.start = m.trim.Allowed(m.purged, m.ended)
	}
}

// run simulates random steps. It returns the number of completed rounds, and a description of any data that a
// failover would have lost.
func run(seed uint64, broken mutant) (ended int64, finding string) {
	m, r := &model{mutant: broken}, rand.New(rand.NewPCG(seed, 54))
	steps := []func(){m.control, m.control, m.followStart,
		func() { m.input++ },
		func() { m.results = m.input },
		func() { m.committed = m.results },
		func() { m.purged = min(m.committed, m.copied[0]) },
		func() { m.copied[0] = m.input },
		func() { m.copied[1] = m.results },
	}
	for range 300 {
		m.now = m.now.Add(time.Second)
		steps[r.IntN(len(steps))]()
		if m.position > m.copied[1] || m.start > m.position || m.vouched > m.copied[1] {
			return m.ended, fmt.Sprintf("the job stands at %d, its input starts at %d, its results end at %d, and %d are vouched for",
				m.position, m.start, m.copied[1], m.vouched)
		}
	}
	return m.ended, ""
}

func TestModel_AFailOverLosesNoResult(t *testing.T) {
	for _, broken := range []mutant{sound, offsetsLast, inputOnly, trimsTooEarly, trimsAtOnce} {
		ended, finding := int64(0), ""
		for seed := uint64(0); seed < 500 && finding == ""; seed++ {
			var n int64
			n, finding = run(seed, broken)
			ended += n
		}
		if (finding != "") != (broken != sound) || broken == sound && ended < 500 {
			t.Errorf("mutant %q, after %d rounds: %q", broken, ended, finding)
		}
	}
}

func TestRound_WhatItWaitsFor(t *testing.T) {
	reached := mirrorcall.Progress{State: mirrorcall.Copying, End: 10, Reached: 10, SourceEnd: 10}
	for name, test := range map[string]struct {
		change func(*mirrorcall.Progress)
		next   mirrorrounds.Step
		listed int
	}{
		"it has reached the end":         {func(*mirrorcall.Progress) {}, mirrorrounds.CopySchemas, 0},
		"its answer is older than that":  {func(p *mirrorcall.Progress) { p.LastFetchAge = time.Minute }, mirrorrounds.AwaitEnds, 0},
		"it has not passed its check":    {func(p *mirrorcall.Progress) { p.State = mirrorcall.Checking }, mirrorrounds.AwaitEnds, 0},
		"it has skipped offsets":         {func(p *mirrorcall.Progress) { p.Skipped = 3 }, mirrorrounds.ReadEnds, 0},
		"it has a new leader":            {func(p *mirrorcall.Progress) { p.Epoch = 1 }, mirrorrounds.ReadEnds, 0},
		"it has trimmed for a full disk": {func(p *mirrorcall.Progress) { p.Crowded = true }, mirrorrounds.CopySchemas, 1},
		"it has diverged": {func(p *mirrorcall.Progress) { p.Problem = &mirrorsource.Error{Cause: mirrorsource.Diverged} },
			mirrorrounds.CopySchemas, 1},
	} {
		var r mirrorrounds.Round
		now, id, p := time.Unix(1000, 0), kafka.TopicIDPartition{TopicID: topics[0].ID}, reached
		r.SetTopics(topics[:1])
		r.SetStarts(mirrorsource.Offsets{"input": {0}})
		r.SetEnds(mirrorsource.Offsets{"input": {10}}, now)
		r.CheckProgress(map[kafka.TopicIDPartition]mirrorcall.Progress{id: {State: mirrorcall.Copying, SourceEnd: 10}}, now)
		test.change(&p)
		if r.CheckProgress(map[kafka.TopicIDPartition]mirrorcall.Progress{id: p}, now.Add(time.Second)); r.Step() != test.next ||
			len(r.Listed()) != test.listed {
			t.Errorf("%s: the next step is %d, and it lists %v", name, r.Step(), r.Listed())
		}
	}
}
