package rescue

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/datadir"
)

// Options name a directory. All fields are set.
type Options struct {
	Env env.Env
	Dir string
	Log *slog.Logger
}

// Directory is a surviving data directory that nobody else has open.
type Directory struct {
	o        Options
	held     *datadir.Held
	remains  *quorum.Remains    // nil: the directory was on its way into another founding
	founding kafka.Founding     // the next one
	asCopy   bool               // it begins a cluster with another id
	stale    bool               // the cluster has gone on without it
	journal  *datadir.Rehearsal // from Plan on
}

// Open locks the directory and reads what it knows of the cluster. Nothing is changed.
// The caller closes it.
func Open(o Options) (*Directory, error) {
	held, err := datadir.Hold(o.Env.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	d := &Directory{o: o, held: held}
	if err := d.read(); err != nil {
		return nil, errors.Join(err, held.Close())
	}
	return d, nil
}

func (d *Directory) read() error {
	id := d.held.Identity()
	if !id.Founded || id.ClusterID.IsZero() {
		return &datadir.IdentityError{Dir: d.o.Dir, Cause: "does not belong to a cluster yet: there is nothing to recover"}
	}
	if id.Recovering == datadir.RecoverJoin {
		return nil // its metadata may be gone; what is left to do needs none
	}
	if d.founding = id.Founding; id.Recovering == "" {
		if id.Founding.Number() == kafka.FoundingsMax {
			return &datadir.IdentityError{Dir: d.o.Dir, Cause: fmt.Sprintf("the cluster was recovered %d times, which is the limit", kafka.FoundingsMax)}
		}
		var random [8]byte
		d.o.Env.Rand.Read(random[:])
		d.founding = id.Founding.Next(binary.BigEndian.Uint64(random[:]))
	}
	var err error
	d.remains, err = quorum.ReadRemains(d.quorum())
	if id.Recovering != datadir.RecoverFound {
		return err
	}
	if errors.Is(err, quorum.ErrForeign) { // a copy has its new id before it has its new metadata
		original := d.quorum()
		original.ClusterID = survivor.CopyID(id.ClusterID, d.founding)
		d.remains, err = quorum.ReadRemains(original)
	}
	if err == nil {
		d.asCopy = d.remains.Image.ClusterID() != id.ClusterID || survivor.IsCopy(d.remains.Image, id.NodeID)
	}
	return err
}

// AsCopy makes what Found or Join leads to a cluster of its own (survivor.Copy). An interrupted recovery stays what it was.
func (d *Directory) AsCopy() error {
	if d.Identity().Recovering == datadir.RecoverFound && !d.asCopy {
		return fmt.Errorf("data directory %s: a recovery of the cluster itself was interrupted here, and cannot become a copy: "+
			"restore the directory again, or finish without --as-copy", d.o.Dir)
	}
	d.asCopy = true
	return nil
}

// AsStale says that the cluster may have acknowledged records after this directory last heard of it.
func (d *Directory) AsStale() { d.stale = true }

// Batches reads a partition as its broker will find it. It comes after Plan.
func (d *Directory) Batches(id kafka.TopicIDPartition, each func([]byte, record.Header) error) error {
	return d.journal.Batches(id, each)
}

// IsCopy reports whether the directory is on its way into a cluster of its own.
func (d *Directory) IsCopy() bool { return d.asCopy }

// Cluster is the id that the directory has in a founding.
func (d *Directory) Cluster(founding kafka.Founding) kafka.ClusterID {
	id := d.Identity()
	if d.asCopy && id.Founding != founding { // otherwise it has that id already
		return survivor.CopyID(id.ClusterID, founding)
	}
	return id.ClusterID
}

// Close lets a broker have the directory.
func (d *Directory) Close() error { return d.held.Close() }

// Identity says whose directory it is.
func (d *Directory) Identity() datadir.Identity { return d.held.Identity() }

// Remains is what the directory knows of the cluster; nil while it joins another founding.
func (d *Directory) Remains() *quorum.Remains { return d.remains }

// Founding is the one that Found begins.
func (d *Directory) Founding() kafka.Founding { return d.founding }

// IsDecided reports whether an interrupted founding is so far that it only has to be
// finished: another plan would change nothing.
func (d *Directory) IsDecided() bool {
	return d.Identity().Recovering == datadir.RecoverFound && d.remains.Image.Offset() >= d.founding.FirstMetadataOffset()
}

func (d *Directory) quorum() quorum.Options {
	id := d.held.Identity()
	return quorum.Options{Env: d.o.Env, Dir: d.o.Dir, Self: id.NodeID, ClusterID: id.ClusterID, DirectoryID: id.DirectoryID, Founded: true, Log: d.o.Log}
}

// Plan says how the cluster goes on from this directory. Others are brokers whose
// directories survive too; remake makes partitions anew, empty, of which no copy is left.
func (d *Directory) Plan(others []kafka.BrokerID, remake bool) (*survivor.Plan, error) {
	if id := d.Identity(); id.Recovering == datadir.RecoverJoin {
		return nil, fmt.Errorf("data directory %s is already joining founding %s of its cluster: finish that first, with --join %s", d.o.Dir, id.Founding, id.Founding)
	}
	v := d.remains.Voters
	if len(v) == 1 && v[0].Directory == d.Identity().DirectoryID && len(others) == 0 && !remake && !d.asCopy {
		return nil, fmt.Errorf("data directory %s: the metadata of its cluster is complete without other brokers: there is no need to recover, start this broker", d.o.Dir)
	}
	journal, err := datadir.Rehearse(d.o.Env.FS, d.o.Dir)
	if err != nil {
		return nil, err
	}
	d.journal = journal
	unsynced, err := journal.Unsynced()
	if err != nil {
		return nil, err
	}
	// The original of a copy has gone on, and the files of a backup may be of different moments.
	mayLack := func(id kafka.TopicIDPartition) bool { return d.stale || d.asCopy || unsynced(id) }
	id := d.held.Identity()
	return survivor.Decide(d.remains.Image, survivor.Options{Self: id.NodeID, Directory: id.DirectoryID, Founding: d.founding, Others: others, Remake: remake,
		High: journal.High, MayLack: mayLack, At: kafka.Timestamp(d.o.Env.Clock.Now().UnixMilli())})
}

// Found founds the cluster anew, as planned. It is repeated until it succeeds; once it is
// decided (IsDecided) the plan is not asked for any more.
func (d *Directory) Found(plan *survivor.Plan) error {
	image := d.remains.Image
	if !d.IsDecided() {
		var err error
		image, _, err = image.Apply(d.founding.FirstMetadataOffset(), plan.Records)
		if err == nil && d.asCopy {
			image, err = survivor.Copy(image, d.Cluster(d.founding))
		}
		if err != nil {
			return fmt.Errorf("found the cluster anew: %w", err)
		}
	}
	return d.enter(d.founding, datadir.RecoverFound, func() error { return d.foundQuorum(image) })
}

func (d *Directory) foundQuorum(image *meta.Image) error { return quorum.FoundAnew(d.quorum(), image) }

// Join brings the directory over to a cluster that was founded anew from another one. Its
// records stay; its metadata comes from there.
func (d *Directory) Join(founding kafka.Founding) error {
	id := d.held.Identity()
	switch {
	case id.Recovering == datadir.RecoverFound:
		return fmt.Errorf("data directory %s: its cluster is being recovered from it (%s): finish that first, without --join", d.o.Dir, id.Founding)
	case id.Recovering == datadir.RecoverJoin && id.Founding != founding:
		return fmt.Errorf("data directory %s is already joining founding %s: finish that first, with --join %s", d.o.Dir, id.Founding, id.Founding)
	case id.Recovering == "" && id.Founding == founding:
		return fmt.Errorf("data directory %s already belongs to founding %s: start its broker", d.o.Dir, founding)
	case id.Founding.Number() > founding.Number():
		return fmt.Errorf("data directory %s belongs to founding %s of its cluster, which is later than %s", d.o.Dir, id.Founding, founding)
	}
	return d.enter(founding, datadir.RecoverJoin, func() error { return quorum.JoinAnew(d.quorum()) })
}

// enter takes the directory into a founding; change makes its metadata.
func (d *Directory) enter(founding kafka.Founding, how datadir.Recovery, change func() error) error {
	id := d.held.Identity()
	if id.Recovering == "" {
		if err := d.keep(founding); err != nil {
			return err
		}
		id.ClusterID, id.Founding, id.Recovering, id.Proposal = d.Cluster(founding), founding, how, ""
		if err := d.held.Store(id); err != nil {
			return err
		}
	}
	if err := change(); err != nil {
		return err
	}
	id.Recovering = ""
	return d.held.Store(id)
}
