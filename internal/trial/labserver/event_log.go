package labserver

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/labcluster"
)

const (
	// entriesKept is the maximum number of entries in the event log.
	entriesKept = 40
	// settleTime is how long after the last user action a return to the preferred leader is explained as an
	// automatic preferred leader election, and not as an effect of that action.
	settleTime = 15 * time.Second
)

// tone selects the colour in which the page shows an event.
type tone string

const (
	byHand  tone = "hand" // byHand marks an action of the user or the scenario.
	plain   tone = "info"
	good    tone = "ok"
	warning tone = "warn"
	bad     tone = "bad"
)

// entry is one event in the lab's event log.
type entry struct {
	Millis int64  `json:"ms"` // Millis is the simulated time since the event log began.
	Tone   tone   `json:"tone"`
	Text   string `json:"text"`
}

// eventLog describes the differences between successive cluster snapshots in words. It ignores changes until begin
// is called.
type eventLog struct {
	risk    risk
	open    bool
	began   time.Duration
	entries []entry // entries is replaced on every change and never modified in place.
	// idle is the last time at which the producer had no unacknowledged record.
	idle time.Duration
	// leaderEpoch is the latest epoch whose leader has started to serve.
	leaderEpoch kafka.LeaderEpoch
	// lastAction is the time of the last user action. leaderHit is true if that action was a fault on the leader
	// and no new leader has taken over since.
	lastAction time.Duration
	leaderHit  bool
	// takeover is a leader change whose effect the consumer has not verified yet, or nil.
	takeover    *takeover
	explanation *explanation
	// explained lists the records that were already lost when the last explanation was shown.
	explained []int
}

func (d *eventLog) begin(p *labcluster.Snapshot) {
	d.open, d.began, d.leaderEpoch = true, p.At, p.Partition.Epoch
	d.add(p, plain, "Three brokers have formed a cluster. Broker %d leads the topic %s.", p.Partition.Leader, labcluster.Topic)
}

func (d *eventLog) add(p *labcluster.Snapshot, t tone, format string, args ...any) {
	e := entry{Millis: (p.At - d.began).Milliseconds(), Tone: t, Text: fmt.Sprintf(format, args...)}
	d.entries = append(slices.Clone(d.entries[max(0, len(d.entries)+1-entriesKept):]), e)
}

// noteAction adds a user action to the event log. p is the cluster snapshot from before the action.
func (d *eventLog) noteAction(a labcluster.Action, p *labcluster.Snapshot) {
	who := fmt.Sprintf("Broker %d", a.Broker)
	if a.Broker == p.Partition.Leader {
		who += ", the leader,"
	}
	link := fmt.Sprintf("The link between brokers %d and %d", a.Broker, a.Other)
	direction := fmt.Sprintf("The way from broker %d to broker %d", a.Broker, a.Other)
	d.add(p, byHand, "%s", map[labcluster.Verb]string{
		labcluster.Kill:     who + " is killed.",
		labcluster.Freeze:   who + " is frozen: it keeps its connections, and answers nobody.",
		labcluster.Thaw:     who + " goes on.",
		labcluster.PowerOff: who + " loses its power, and all that was only in memory.",
		labcluster.Start:    who + " is started.",
		labcluster.Fill:     who + " has no byte left on its disk.",
		labcluster.Free:     who + " has space on its disk again.",
		labcluster.Isolate:  who + " is cut off from the other brokers.",
		labcluster.Join:     who + " is connected again.",
		labcluster.Cut:      link + " is cut.",
		labcluster.Connect:  link + " is back.",
		labcluster.Blackout: "All three machines lose their power.",
		labcluster.Repair:   "Every fault is undone.",
		labcluster.Recover:  "An operator decides to go on with the longest log.",

		labcluster.SlowDisk:   who + " has a disk that takes " + units.Duration(labcluster.SlowWrite) + " for each write.",
		labcluster.HangDisk:   who + " runs on, but its disk finishes no write.",
		labcluster.RepairDisk: who + " has a fast disk again.",

		labcluster.LoseLarge:     who + " loses the large packets that it sends to other brokers. The writer's records are large now.",
		labcluster.PassLarge:     who + " gets large packets through again.",
		labcluster.CutOneWay:     direction + " is cut.",
		labcluster.ConnectOneWay: direction + " is back.",

		labcluster.StopReader:  "The reader is stopped.",
		labcluster.StartReader: "The reader is started again.",
	}[a.Verb])
	harms := slices.Contains([]labcluster.Verb{labcluster.Kill, labcluster.Freeze, labcluster.PowerOff, labcluster.Fill, labcluster.Isolate,
		labcluster.SlowDisk, labcluster.HangDisk, labcluster.LoseLarge}, a.Verb)
	d.lastAction, d.leaderHit = p.At, harms && a.Broker == p.Partition.Leader || a.Verb == labcluster.Blackout
	if d.leaderHit {
		d.explanation, d.takeover = nil, nil // Clear the previous explanation, which would otherwise seem to describe this fault.
	}
}

// compare adds an event for each change between the snapshots `was` and `now`.
func (d *eventLog) compare(was, now *labcluster.Snapshot) {
	if !d.open {
		return
	}
	for i, b := range now.Brokers {
		d.compareBroker(now, was.Brokers[i], b)
	}
	d.compareLinks(was, now)
	d.compareDemotion(was, now)
	d.comparePartition(was, now)
	d.compareClients(was, now)
}

func (d *eventLog) compareBroker(now *labcluster.Snapshot, was, b labcluster.Broker) {
	if b.State == labcluster.Exited && was.State != labcluster.Exited {
		d.add(now, bad, "Broker %d has stopped by itself: %s", b.ID, b.Exit)
	}
	switch {
	case b.Role != labcluster.Suspended || was.Role == labcluster.Suspended:
	case b.Disk == labcluster.Hanging:
		d.add(now, warning, "Broker %d has noticed that its disk hangs. It takes no more writes.", b.ID)
	default:
		d.add(now, warning, "Broker %d has lost touch with the controller, which says who leads. It takes no more writes.", b.ID)
	}
	if gone := goneFrom(was, b); len(gone) > 0 {
		d.add(now, warning, "Broker %d no longer has its replica of %s.", b.ID, recordsText(gone))
	}
}

func (d *eventLog) compareLinks(was, now *labcluster.Snapshot) {
	for _, l := range labcluster.PeerLinks {
		switch before, after := slices.Contains(was.Partition.Broken, l), slices.Contains(now.Partition.Broken, l); {
		case after && !before:
			d.add(now, warning, "The brokers have found the link between brokers %d and %d broken.", l[0], l[1])
		case before && !after:
			d.add(now, plain, "The link between brokers %d and %d no longer counts as broken.", l[0], l[1])
		}
	}
}

func (d *eventLog) compareDemotion(was, now *labcluster.Snapshot) {
	switch before, p := was.Partition, now.Partition; {
	case p.Demoted == before.Demoted:
	case p.Demoted == kafka.NoBroker && before.CutOff:
		d.add(now, good, "The others have reached broker %d for long enough, and it is no longer demoted.", before.Demoted)
	case p.Demoted == kafka.NoBroker:
		d.add(now, good, "Broker %d has been fast for long enough, and is no longer demoted.", before.Demoted)
	case p.CutOff:
		d.add(now, warning, "Broker %d has broken links to most others, and is demoted until they have worked for a while.", p.Demoted)
	default:
		d.add(now, warning, "Broker %d is much slower than the others, and is demoted until it has been fast for a while.", p.Demoted)
	}
}

func (d *eventLog) comparePartition(was, now *labcluster.Snapshot) {
	p := now.Partition
	for _, b := range now.Brokers {
		switch before, after := slices.Contains(was.Partition.InSync, b.ID), slices.Contains(p.InSync, b.ID); {
		case before && !after:
			d.add(now, plain, "Broker %d is no longer in sync: writes do not wait for it.", b.ID)
		case after && !before:
			d.add(now, good, "Broker %d is in sync again.", b.ID)
		}
	}
	if p.Leader == kafka.NoBroker && was.Partition.Leader != kafka.NoBroker {
		d.add(now, warning, "Nobody leads: no broker is there that is sure to have every acknowledged record.")
	}
	leader := now.Broker(p.Leader)
	if p.Epoch == d.leaderEpoch || leader.Role != labcluster.Leader || leader.Epoch != p.Epoch {
		return
	}
	why := ""
	switch since := now.At - d.lastAction; {
	case d.leaderHit:
		why = fmt.Sprintf(", %s after the fault", units.Duration(since))
	case since > settleTime && leader.ID == labcluster.Preferred && len(p.InSync) == labcluster.Brokers:
		why = ": a healthy cluster gives the lead back to the broker that it prefers"
	}
	d.add(now, good, "Broker %d is the leader now%s.", leader.ID, why)
	d.leaderEpoch, d.leaderHit = p.Epoch, false
	d.takeover = &takeover{leader: leader.ID, acknowledged: now.Count.Acknowledged, onDisk: lastOnDisk(leader),
		pending: now.Writer.Pending, lostBefore: d.explained}
}

func (d *eventLog) compareClients(was, now *labcluster.Snapshot) {
	w := now.Writer
	if w.Pending == 0 {
		d.idle = now.At
	}
	if w.Pending > 0 && w.Failure != "" && (was.Writer.Pending != w.Pending || was.Writer.Failure == "") {
		d.add(now, warning, "Record %d is not acknowledged: %s. The writer tries again.", w.Pending, w.Failure)
	}
	if before := was.Writer; before.Failure != "" && before.Pending > 0 && now.Count.Acknowledged >= before.Pending {
		d.add(now, good, "Record %d is acknowledged after all.", before.Pending)
	}
	if lost := lostSince(was.Count.Lost, now); len(lost) > 0 {
		d.add(now, bad, "Acknowledged and lost: %s. The reader finds a later record there.", recordsText(lost))
	}
	if t := d.takeover; t != nil && now.Count.Acknowledged > t.acknowledged && isRead(now) {
		d.explanation, d.takeover, d.explained = t.explain(d.risk, now), nil, now.Count.Lost
	}
}

// lostSince returns the lost records in p that are not in `before`, which must be sorted.
func lostSince(before []int, p *labcluster.Snapshot) []int {
	return slices.DeleteFunc(slices.Clone(p.Count.Lost), func(n int) bool {
		_, known := slices.BinarySearch(before, n)
		return known
	})
}

// goneFrom returns the records that the broker had in `was` and lacks in `now`. Records that are merely too old to
// be displayed are not included.
func goneFrom(was, now labcluster.Broker) (numbers []int) {
	for _, c := range was.Records {
		if c.Offset >= now.End-labcluster.RecordsShown && !slices.Contains(now.Records, c) {
			numbers = append(numbers, c.Number)
		}
	}
	return numbers
}
