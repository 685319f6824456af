package labserver

import (
	"fmt"
	"slices"

	"holdfast/internal/trial/history"
	"holdfast/internal/trial/labcluster"
)

// Scenario is a scripted sequence of writes and faults that runs on the simulated cluster.
type Scenario struct {
	Name    string `json:"name"`
	Title   string `json:"title"`
	Summary string `json:"summary"`
	// Loses is true if the scenario is expected to lose acknowledged records.
	Loses bool  `json:"loses"`
	Setup setup `json:"Setup"`
	steps []step
}

// step is one step of a scenario, which the user starts with a click. Its `do` function returns a description of
// the result.
type step struct {
	label string
	do    func(*labSession) (string, error)
}

// Each of these step lists is shared by two scenarios. Only the settings decide whether a record is lost.
var (
	accidentSteps = []step{
		{"Write three records", writeThree},
		{"Cut the leader off from its followers", isolateLeader},
		{"Write a fourth record", writeAlone},
		{"Kill the leader", killLeader},
		{"Write one more record", writeLast},
		{"Bring the old leader back", bringBack},
	}
	powerSteps = []step{
		{"Write three records", writeThree},
		{"Write a fourth, and cut all power at its acknowledgement", writeAndBlackOut},
		{"Switch the power on", powerOn},
	}
	awaySteps = []step{
		{"Write three records", writeAndCommit},
		{"Stop the reader, and write three more", leaveAndWrite},
		{"Wait for longer than the retention", stayAway},
		{"Start the reader, and write one more", returnAndWrite},
	}
)

var Scenarios = []Scenario{
	{Name: "accident", Title: "The classic accident", Loses: true, Setup: WithWeakAcks, steps: accidentSteps,
		Summary: "With an unsafe setting, the leader acknowledges a record, and dies before a follower has it."},
	{Name: "defaults", Title: "The same with the defaults", Setup: withAcksOne, steps: accidentSteps,
		Summary: "The writer and the faults of the accident, with Holdfast's default settings."},
	{Name: "too-few-replicas", Title: "Too few replicas", Setup: withDefaults,
		Summary: "Two of three brokers die. Writes fail, and the writer tries again.",
		steps: []step{
			{"Write three records", writeThree},
			{"Kill a follower, and write", killOneAndWrite},
			{"Kill the other follower, and write", killOtherAndWrite},
			{"Bring the followers back", bringBackForWriter},
		}},
	{Name: "writer-gives-up", Title: "A writer gives up", Setup: withImpatientWriter,
		Summary: "An outage lasts longer than the writer's patience. It drops a record, and the brokers notice.",
		steps: []step{
			{"Write three records", writeThree},
			{"Kill both followers, and write", killBothAndWrite},
			{"Let the writer give up", dropRecord},
			{"Bring the followers back", bringBackForNobody},
			{"Wait for the brokers to notice", awaitDropReport},
		}},
	{Name: "slow-disk", Title: "A slow disk", Setup: withDefaults,
		Summary: "A follower's disk holds every write up. The follower falls out of sync, and returns.",
		steps: []step{
			{"Write three records", writeThree},
			{"Slow a follower's disk down, and write", slowDownAndWrite},
			{"Wait for the cluster to notice", awaitDemotion},
			{"Write one more record", writePastIt},
			{"Repair the disk", repairDisk},
		}},
	{Name: "large-packets", Title: "Large packets are lost", Setup: withDefaults,
		Summary: "The leader is alive, but its records reach no follower. It is replaced, and returns.",
		steps: []step{
			{"Write three records", writeThree},
			{"Lose the leader's large packets, and write", loseLargeAndWrite},
			{"Wait for the cluster to notice", awaitNewLeader},
			{"Wait a little longer", awaitCutOff},
			{"Repair the network", repairNetwork},
			{"Write one more record", writeLast},
		}},
	{Name: "power-cut", Title: "A power cut", Setup: withDefaults,
		Summary: "All machines lose power in the moment of an acknowledgement.",
		steps:   slices.Concat(powerSteps, []step{{"Write one more record", writeLast}})},
	{Name: "power-cut-without-fsync", Title: "The same without fsync", Loses: true, Setup: withPageCache,
		Summary: "With an unsafe setting, brokers acknowledge what they have in memory. Then the power goes.",
		steps:   slices.Concat(powerSteps, []step{{"Go on with what is left", force}, {"Write one more record", writeLast}})},
	{Name: "reader-away", Title: "A reader is away", Loses: true, Setup: withShortRetention, steps: awaySteps,
		Summary: "No broker fails. The reader stops for longer than the topic keeps its records."},
	{Name: "retention-waits", Title: "The same with retention.groups", Setup: withNamedGroup,
		Summary: "The topic names the reader's group, so retention waits for it.",
		steps:   slices.Concat(awaySteps, []step{{"Wait for the retention again", awaitDeletion}})},
}

func ScenarioNamed(name string) (Scenario, bool) {
	i := slices.IndexFunc(Scenarios, func(s Scenario) bool { return s.Name == name })
	if i < 0 {
		return Scenario{}, false
	}
	return Scenarios[i], true
}

// result says whether a scenario ended as expected.
type result string

const (
	expected   result = "expected"
	Unexpected result = "unexpected"
	Undecided  result = "undecided"
)

// verdict is the final result of a scenario, with a summary and the record counts.
type verdict struct {
	Result result `json:"result"`
	Text   string `json:"text"`
	labcluster.Count
}

// evaluate compares what the clients have observed with the scenario's expected outcome.
func (sc Scenario) evaluate(s *labSession) (verdict, error) {
	if err := s.await(normal, "the reader has the last record", isRead); err != nil {
		return verdict{}, err
	}
	report, c := s.cluster.Verify(), s.now.Count
	v := verdict{Result: expected, Count: c}
	v.Text = fmt.Sprintf("%d acknowledged, %d present, %d lost", c.Acknowledged, c.Present, len(c.Lost))
	switch {
	case report.Count(history.LostWrite) != int64(len(c.Lost)), len(c.Lost) == 0 && !report.OK():
		v.Result, v.Text = Unexpected, v.Text+". The checker finds: "+report.String()
	case sc.Loses && len(c.Lost) == 0:
		v.Result, v.Text = Unexpected, v.Text+". This scenario should have lost records."
	case !sc.Loses && len(c.Lost) > 0:
		v.Result, v.Text = Unexpected, v.Text+". These settings must lose nothing: please report this as a bug."
	case sc.Loses:
		v.Text += ": the price of " + sc.Setup.changed() + "."
	case s.now.Writer.Dropped > 0:
		v.Text += fmt.Sprintf(". The writer has dropped record %d, which was never acknowledged.", s.now.Writer.Dropped)
	default:
		v.Text += "."
	}
	return v, nil
}

// play runs all steps of the scenario and returns its verdict. It calls `before` ahead of each step, and `report`
// with each step's result.
func (sc Scenario) play(s *labSession, before func(step) error, report func(step, string)) (verdict, error) {
	if err := s.begin(); err != nil {
		return verdict{}, err
	}
	for _, st := range sc.steps {
		if err := before(st); err != nil {
			return verdict{}, err
		}
		text, err := st.do(s)
		if err != nil {
			return verdict{}, err
		}
		report(st, text)
	}
	return sc.evaluate(s)
}
