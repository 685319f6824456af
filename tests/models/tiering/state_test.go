package tiering

import "fmt"

const (
	offsets    = 2
	uploadsMax = 5
	pointsMax  = 3
	// listSlot is the slot of an upload's manifest object. The lower slots are its chunks, by offset.
	listSlot = offsets
)

// objectSet is a set of objects in the store.
type objectSet uint16

// object returns the set with one object of an upload. Uploads count from 1, and upload 0 gives the empty set.
func object(upload, slot int8) objectSet {
	if upload == 0 {
		return 0
	}
	return 1 << ((upload-1)*(offsets+1) + slot)
}

// upload describes the objects that a leader has stored for one manifest version.
type upload struct {
	version, writer int8
	values          [offsets]int8
}

// versionsPerGeneration separates the manifest versions of successive owners.
const versionsPerGeneration = 16

type manifestState int8

const (
	following     manifestState = iota
	partlyDamaged               // A chunk is damaged.
	listDamaged                 // The manifest object is damaged.
)

// manifest is a partition's manifest record together with the entries of its object.
type manifest struct {
	upload, version, epoch int8
	start, end             int8
	chunks                 [offsets]int8 // chunks has the upload that stored each offset.
	state                  manifestState
	damageCount            int8
	rewritten              int8 // rewritten is the last version that replaced an entry.
	broken                 int8 // broken is the first version after the last forced recovery.
}

func (m *manifest) listed() (set objectSet) {
	for o := m.start; o < m.end; o++ {
		set |= object(m.chunks[o], o)
	}
	return set
}

func (m *manifest) covers(from, to int8) bool { return from >= to || m.start <= from && to <= m.end }

// tier is the metadata record of a tiered partition.
type tier struct {
	exists           bool
	start, evictable int8
	readVersion      int8 // readVersion is the newest manifest version that was read back.
}

func (t tier) mayHaveEvicted() bool { return t.evictable > t.start }

// logStart returns the log start offset that clients see.
func (t tier) logStart(local int8) int8 {
	if t.mayHaveEvicted() {
		return t.start
	}
	return max(t.start, local)
}

type metadata struct {
	tier          tier
	manifest      manifest
	damaged       objectSet
	epoch, lostAt int8
	generation    int8 // generation is 0 in a cluster that has never owned the archive.
	owns          bool
}

func (m *metadata) nextVersion() int8 {
	return max(m.manifest.version, m.generation*versionsPerGeneration) + 1
}

// replica is a local log with the offsets [start, end). Every record has a value of its own, and 0 means no record.
type replica struct {
	start, end int8
	values     [offsets]int8
}

func (r *replica) has(o int8) bool { return r.start <= o && o < r.end }

// beginAt drops the records below `start`, and leaves an empty log if the log ends earlier.
func (r *replica) beginAt(start int8) {
	r.start, r.end = max(r.start, start), max(r.end, start)
	clear(r.values[:r.start])
}

// raiseStart is the command that creates the tier record or raises its start offset.
type raiseStart struct {
	isSent       bool
	epoch, start int8
}

type cluster struct {
	isRunning bool
	meta      metadata
	view      metadata // view is the leader's copy of the metadata, which may be old.
	logs      [2]replica
	leader    int8
	lags      bool // lags is set while the follower is out of sync.
	mustAlign bool // mustAlign is set until the leader has applied a forced recovery to its log.
	attached  int8 // attached is the number of the restore point that the partition is attached to, from 1.
	horizon   int8 // horizon is the number of the oldest kept restore point, or 0 before the first expiry.
	seenClaim int8 // seenClaim is the highest generation that the cluster has seen in the store.

	// The commands and deletions that are under way.
	offer   manifest
	trim    raiseStart
	verdict int8 // verdict is the number of a restore point that was read back.
	garbage objectSet

	// What clients were told. Only the checks read these fields.
	acknowledged [offsets]int8
	mayBeDeleted int8
	deleted      int8
}

func (c *cluster) log() *replica      { return &c.logs[c.leader] }
func (c *cluster) follower() *replica { return &c.logs[1-c.leader] }

type point struct {
	manifest   manifest
	tier       tier
	generation int8 // generation is 0 if the point does not exist.
	isOld      bool // isOld is set once the point is two minutes old.
	isRead     bool
	isUnjudged bool // isUnjudged is set if the point was stored after a later claim.
}

type store struct {
	uploads  [uploadsMax + 1]upload
	points   [pointsMax + 1]point
	present  objectSet
	unsynced objectSet // A power cut loses the unsynced objects.
	private  objectSet // Only broker 0 sees the private objects, on its stale mount.
	failing  objectSet
	swept    objectSet
	// excused has the objects whose later damage is the store's fault, because they were read back.
	excused                           objectSet
	hasStaleMount                     bool
	generation, conflict, newestPoint int8
}

// sees reports whether a broker can read all objects of `set`.
func (s *store) sees(broker int8, set objectSet) bool {
	visible := s.present &^ s.failing
	if broker != 0 {
		visible &^= s.private
	}
	return set&^visible == 0
}

// world is one state of the model. Cluster 0 has written the archive, and cluster 1 may take it over.
type world struct {
	clusters  [2]cluster
	store     store
	lastValue int8
	used      budget
}

// violation returns the first demand that the state breaks, or "".
func (w *world) violation() string {
	for i := range w.clusters {
		c := &w.clusters[i]
		if !c.isRunning || c.mustAlign {
			continue
		}
		if c.meta.owns && c.meta.generation == w.store.generation && w.store.swept&c.meta.manifest.listed() != 0 {
			return fmt.Sprintf("swept: cluster %d lists an object that a sweep has deleted", i)
		}
		if start := c.view.tier.logStart(c.log().start); start < c.deleted {
			return fmt.Sprintf("returned: cluster %d serves the deleted offset %d", i, start)
		}
		for o := range int8(offsets) {
			if problem := w.checkOffset(c, o); problem != "" {
				return fmt.Sprintf("%s: offset %d of cluster %d", problem, o, i)
			}
		}
	}
	return ""
}

func (w *world) checkOffset(c *cluster, o int8) string {
	want, log := c.acknowledged[o], c.log()
	for _, m := range []*metadata{&c.view, &c.meta} {
		got := log.values[o]
		if o < log.start {
			got = w.store.uploads[m.manifest.chunks[o]].values[o]
		}
		if o >= m.tier.logStart(log.start) && got != 0 && got != want {
			return "wrong"
		}
	}
	if want == 0 || o < c.mayBeDeleted {
		return ""
	}
	chunk := object(c.meta.manifest.chunks[o], o)
	switch {
	case o < c.meta.tier.logStart(log.start), o >= log.end:
		return "lost"
	case log.has(o), chunk != 0 && w.store.sees(1, chunk), chunk&w.store.failing&w.store.excused != 0:
		return ""
	case c.attached != 0 && chunk&w.store.swept != 0: // The owner does not know that another cluster reads its point.
		return ""
	}
	return "lost"
}
