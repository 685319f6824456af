package controller

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Limits of the archive.
const (
	// PointsMax is more than a year at the default interval. Points are made less often before it is reached: see archivecall.Pace.
	PointsMax = 50_000
	// ArchiveStep is how many manifests, points or topics one command has.
	ArchiveStep = 2_000
)

// Claim is a generation of an archive. Only commands that name the present one count, and only while the cluster owns it.
type Claim struct {
	Archive    string
	Generation int64
}

// ClaimOf is the present one.
func ClaimOf(a *meta.Archive) Claim { return Claim{a.ID, a.Generation} }

// TakeArchive begins a generation: the first of a new archive, or that of a claim. Everything is uploaded anew.
type TakeArchive struct {
	Claim
	Random   uint64
	Replaces Claim // what the cluster had when the operator asked
	At       kafka.Timestamp
}

// GiveUpArchive ends the ownership.
type GiveUpArchive struct {
	Claim
	Why meta.Ownership
}

// OfferManifests replaces manifests by their next versions. One that is not accepted is left out in silence: the leader
// sees that in the metadata.
type OfferManifests struct {
	Claim
	Manifests []meta.Manifest
}

// DistrustManifests has partitions uploaded anew, because an object that these manifests list is damaged. Later ones list it, too,
// unless the partition was uploaded anew since.
type DistrustManifests struct {
	Claim
	Manifests []ManifestVersion
}

// ManifestVersion names one manifest.
type ManifestVersion struct {
	ID      kafka.TopicIDPartition
	Version int64
}

// NotePoint names the next point before it is stored, or says that one was read back.
type NotePoint struct {
	Claim
	Point meta.Point
	// Forget are points that never reached the store.
	Forget []int64
}

// ExpirePoints ends the points before one.
type ExpirePoints struct {
	Claim
	Horizon int64
	At      kafka.Timestamp // the cluster's time, confirmed
}

// RetireTopics notes topics that only the store has, and forgets those whose objects are gone.
type RetireTopics struct {
	Claim
	Found, Emptied []kafka.TopicID
}

// owned is a copy of the archive.
func (d *decision) owned(c Claim, items int) (*meta.Archive, *Error) {
	a := d.image.Archive()
	switch {
	case !a.IsOwned() || ClaimOf(a) != c:
		return nil, refuse(kafka.ErrPolicyViolation, "this cluster does not own archive %s", clip(c.Archive))
	case items > ArchiveStep:
		return nil, refuse(kafka.ErrInvalidRequest, "%d changes of the archive at once, at most %d", items, ArchiveStep)
	}
	return new(*a), nil
}

func (c TakeArchive) decide(d *decision) (Reply, error) {
	if err := d.needLevel(meta.LevelArchive, "an archive"); err != nil {
		return Reply{}, err
	}
	var had Claim
	if a := d.image.Archive(); a != nil {
		had = ClaimOf(a)
	}
	switch {
	case had != c.Replaces:
		return Reply{}, refuse(kafka.ErrPolicyViolation,
			"somebody else has just begun or claimed an archive; see `holdfast archive status`")
	case c.Archive == "" || len(c.Archive) > RegistrationTextMax || c.Generation < 1 || c.Generation >= 1<<63/meta.VersionsApart,
		c.Archive == had.Archive && c.Generation <= had.Generation:
		return Reply{}, refuse(kafka.ErrInvalidRequest, "generation %d of archive %q cannot follow", c.Generation, clip(c.Archive))
	}
	d.emit(&meta.Archive{ID: c.Archive, Generation: c.Generation, Claim: c.Random, Since: c.At, Ownership: meta.Owner, NextPoint: 1})
	return Reply{}, nil
}

func (c GiveUpArchive) decide(d *decision) (Reply, error) {
	a, err := d.owned(c.Claim, 0)
	if err != nil {
		return Reply{}, err
	}
	if a.Ownership = meta.Conflicted; c.Why == meta.Displaced {
		a.Ownership = meta.Displaced
	}
	d.emit(a)
	return Reply{}, nil
}

func (c OfferManifests) decide(d *decision) (Reply, error) {
	a, err := d.owned(c.Claim, len(c.Manifests))
	if err != nil {
		return Reply{}, err
	}
	seen := map[kafka.TopicIDPartition]bool{}
	for _, m := range c.Manifests {
		p, exists := d.image.Partition(m.ID)
		old := d.image.Manifest(m.ID)
		if exists && !seen[m.ID] && p.LeaderEpoch == m.Epoch && m.Version == a.NextVersion(old) && !keepsDamage(old, m) && isWellFormed(m) {
			seen[m.ID] = true
			d.emit(&m)
		}
	}
	return Reply{}, nil
}

// keepsDamage reports whether the successor of a manifest, which may be nil, may list an object that is known to be damaged.
func keepsDamage(old *meta.Manifest, m meta.Manifest) bool {
	if old == nil {
		return m.Flaws != 0
	}
	return m.Flaws != old.Flaws || old.State == meta.Damaged && m.Whole != m.Version
}

// isWellFormed reports whether the metadata can hold a manifest.
func isWellFormed(m meta.Manifest) bool {
	return (m.State == meta.Following || m.State == meta.Excluded) && 0 <= m.Start && m.Start <= m.End &&
		m.Size >= 0 && m.Size < 1<<31 && m.Bytes >= 0 && m.Break >= 0 && m.Whole >= 0 && m.Used >= 0
}

func (c DistrustManifests) decide(d *decision) (Reply, error) {
	if _, err := d.owned(c.Claim, len(c.Manifests)); err != nil {
		return Reply{}, err
	}
	for _, x := range c.Manifests {
		if m := d.image.Manifest(x.ID); m != nil && mayList(m, x.Version) {
			damaged := *m
			damaged.State = meta.Damaged
			d.emit(&damaged)
		}
	}
	return Reply{}, nil
}

func (c NotePoint) decide(d *decision) (Reply, error) {
	a, err := d.owned(c.Claim, len(c.Forget))
	if err != nil {
		return Reply{}, err
	}
	for _, number := range c.Forget {
		if p := d.image.Point(number); p != nil && p.Stored == 0 {
			d.emit(&meta.RemovePoint{Number: number})
		}
	}
	p := c.Point
	p.Lacking, p.Read = min(max(p.Lacking, 0), 1<<31-1), 0
	switch old := d.image.Point(p.ID.Number); {
	case old != nil && old.ID == p.ID && old.Stored == 0:
	case p.ID.Generation != a.Generation || p.ID.Number != a.NextPoint || p.Stored != 0:
		return Reply{}, refuse(kafka.ErrPolicyViolation, "another controller has made a point meanwhile")
	case d.image.PointCount() >= PointsMax:
		return Reply{}, refuse(kafka.ErrPolicyViolation, "the archive has %d points, and takes no more: lower %s, or let points expire "+
			"(`holdfast archive status` says why they do not)", PointsMax, config.ArchiveHistoryKey)
	default:
		a.NextPoint++
		d.emit(a)
	}
	d.emit(&p)
	return Reply{}, nil
}

// WhyNothingExpires is empty where points may expire, and objects may be deleted. settings are those in force.
func WhyNothingExpires(image *meta.Image, settings *config.Broker) string {
	switch {
	case !image.Archive().IsOwned():
		return "this cluster does not own the archive"
	case image.OpenLosses() > 0: // a point may have the records
		return "a loss is open; see `holdfast loss list --open`"
	}
	return settings.Held()
}

func (c ExpirePoints) decide(d *decision) (Reply, error) {
	a, err := d.owned(c.Claim, 0)
	if err != nil {
		return Reply{}, err
	}
	if why := WhyNothingExpires(d.image, d.settings()); why != "" {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "%s", why)
	}
	if c.Horizon <= a.Horizon || c.Horizon != Horizon(d.image, d.settings(), c.At) {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "the points or their history have changed meanwhile")
	}
	a.Horizon = c.Horizon
	d.emit(a)
	for _, p := range d.image.Points() {
		if p.ID.Number < c.Horizon {
			d.emit(&meta.RemovePoint{Number: p.ID.Number})
		}
	}
	d.endExpiredFlaws(a)
	return Reply{}, nil
}

func (c RetireTopics) decide(d *decision) (Reply, error) {
	a, err := d.owned(c.Claim, len(c.Found)+len(c.Emptied))
	if err != nil {
		return Reply{}, err
	}
	for _, id := range c.Found {
		if d.image.TopicByID(id) == nil && !d.image.IsRetired(id) {
			d.emit(&meta.Retired{ID: id, Since: a.NextPoint + 1}) // the point that is under way may have it
		}
	}
	for _, id := range c.Emptied {
		d.emit(&meta.Retired{ID: id})
	}
	return Reply{}, nil
}
