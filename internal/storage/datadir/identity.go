package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// formatVersion is the version of the directory's layout that this program
// writes. A directory with a larger one is refused. formatFounded is that of a cluster that
// was founded anew: a program that does not know of it must not take part.
const (
	formatVersion = 1
	formatFounded = 2
)

// identityName is Kafka's name for the file, and most of its content is Kafka's.
const identityName = "meta.properties"

// identityMax bounds the file, in bytes.
const identityMax = 64 << 10

// Identity says whose directory this is. It is on disk from the first start.
type Identity struct {
	ClusterID   kafka.ClusterID // zero until it is decided, see Options.Undecided
	NodeID      kafka.BrokerID
	DirectoryID kafka.DirectoryID
	// Starts counts the starts of this directory, this one included. Registration
	// carries it: a clone or a restored snapshot shows by a counter that does not
	// grow.
	Starts uint64
	// Founded: the metadata log of this directory was complete once. From then on
	// a missing one is a loss, and never a reason to found another. A directory of
	// a version that did not keep this says false until its next start is through.
	Founded bool
	// Proposal is the cluster that this directory may be founded with: a text of
	// whoever founds, empty where there is none. It stays when the cluster is
	// founded, without what is behind its first semicolon.
	Proposal string
	// Replaces is the id that the directory had before it was found to be an older copy
	// of itself. It is set until the new member's metadata has a place (MarkFounded).
	Replaces kafka.DirectoryID
	// Founding is which founding of the cluster the directory belongs to.
	Founding kafka.Founding
	// Recovering says that the metadata of Founding is being made here (package rescue), and
	// how: nothing else may open the directory. Empty for any other.
	Recovering Recovery
}

// Recovery is a way into another founding of the cluster.
type Recovery string

// The ways.
const (
	RecoverFound Recovery = "found" // the cluster is founded anew from this directory
	RecoverJoin  Recovery = "join"  // the directory joins what was founded anew
)

// ErrNewer: the directory was written by a newer version of this program.
var ErrNewer = errors.New("written by a newer version; start that version, or a newer one")

// IdentityError is a directory that is not the one the caller means.
type IdentityError struct{ Dir, Cause string }

// Error names the directory and the difference.
func (e *IdentityError) Error() string { return fmt.Sprintf("data directory %s: %s", e.Dir, e.Cause) }

func (id Identity) encode() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "version=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n", id.ClusterID, id.NodeID, id.DirectoryID)
	format := formatVersion
	if id.Founding != 0 {
		format = formatFounded
	}
	fmt.Fprintf(&b, "holdfast.format=%d\nholdfast.starts=%d\nholdfast.founded=%t\n", format, id.Starts, id.Founded)
	if id.Proposal != "" {
		fmt.Fprintf(&b, "holdfast.proposal=%s\n", id.Proposal)
	}
	if !id.Replaces.IsZero() {
		fmt.Fprintf(&b, "holdfast.replaces=%s\n", id.Replaces)
	}
	if id.Founding != 0 {
		fmt.Fprintf(&b, "holdfast.founding=%s\n", id.Founding)
	}
	if id.Recovering != "" {
		fmt.Fprintf(&b, "holdfast.recovering=%s\n", id.Recovering)
	}
	fmt.Fprintf(&b, "holdfast.checksum=%08x\n", bin.CRC32C(b.Bytes()))
	return b.Bytes()
}

// decodeIdentity reads what encode wrote. Any doubt is an error: an identity is
// never guessed.
func decodeIdentity(b []byte) (Identity, error) {
	at := bytes.LastIndex(b, []byte("holdfast.checksum="))
	if at < 0 {
		return Identity{}, errors.New("no checksum: not a Holdfast directory, or a damaged one")
	}
	values := make(map[string]string)
	for line := range strings.Lines(string(b)) {
		key, value, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		if _, twice := values[key]; !ok || twice {
			return Identity{}, fmt.Errorf("damaged line %.40q", line)
		}
		values[key] = value
	}
	// The version comes first: a newer program may compute the checksum another way.
	format, err := strconv.Atoi(values["holdfast.format"])
	if err != nil {
		return Identity{}, errors.New("no format version")
	}
	if format > formatFounded {
		return Identity{}, fmt.Errorf("format %d: %w", format, ErrNewer)
	}
	// Kafka's own version of the file.
	if v := values["version"]; v != "1" {
		return Identity{}, fmt.Errorf("version %.20q of the file: %w", v, ErrNewer)
	}
	if want := fmt.Sprintf("%08x", bin.CRC32C(b[:at])); values["holdfast.checksum"] != want {
		return Identity{}, errors.New("checksum does not match: the file is damaged")
	}
	cluster, err1 := kafka.ParseUUID(values["cluster.id"])
	directory, err2 := kafka.ParseUUID(values["directory.id"])
	node, err3 := strconv.ParseInt(values["node.id"], 10, 32)
	starts, err4 := strconv.ParseUint(values["holdfast.starts"], 10, 64)
	founded, err5 := false, error(nil)
	if text, ok := values["holdfast.founded"]; ok {
		founded, err5 = strconv.ParseBool(text)
	}
	var replaces kafka.UUID
	var err6 error
	if text, ok := values["holdfast.replaces"]; ok {
		replaces, err6 = kafka.ParseUUID(text)
	}
	var again kafka.Founding
	var err7 error
	if text, ok := values["holdfast.founding"]; ok {
		again, err7 = kafka.ParseFounding(text)
	}
	return Identity{ClusterID: kafka.ClusterID(cluster), DirectoryID: kafka.DirectoryID(directory),
		NodeID: kafka.BrokerID(node), Starts: starts, Founded: founded, Proposal: values["holdfast.proposal"],
		Replaces: kafka.DirectoryID(replaces), Founding: again, Recovering: Recovery(values["holdfast.recovering"])}, errors.Join(err1, err2, err3, err4, err5, err6, err7)
}

// claim reads the identity, or founds one in an empty directory, counts this
// start and makes it durable.
func (d *Dir) claim() error {
	name := path.Join(d.o.Dir, identityName)
	b, err := vfs.ReadFile(d.o.Env.FS, name, identityMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := d.mustBeEmpty(); err != nil {
			return err
		}
		d.identity = d.found()
		d.fresh = true
	case err != nil:
		return fmt.Errorf("read %s: %w", name, err)
	default:
		if d.identity, err = decodeIdentity(b); err != nil {
			return fmt.Errorf("data directory %s: %s: %w", d.o.Dir, identityName, err)
		}
		if err := d.agree(); err != nil {
			return err
		}
		if d.identity.ClusterID.IsZero() && !d.o.Undecided {
			d.identity.ClusterID = d.newCluster()
		}
		if d.o.OlderCopy {
			d.rename()
		}
	}
	d.identity.Starts++
	return d.storeIdentity()
}

// rename gives an older copy of a directory an identity of its own, so that nobody
// takes it for what it was: neither its vote nor its replicas. The identity is durable
// before anything else of the directory changes.
func (d *Dir) rename() {
	old := d.identity.DirectoryID
	if d.identity.Replaces.IsZero() { // else nothing was done under the last one
		d.identity.Replaces = old
	}
	d.identity.DirectoryID, d.identity.Starts = kafka.DirectoryID(kafka.NewUUID(d.o.Env.Rand)), 0
	d.o.Log.Warn("this data directory is an older copy of itself, and gets an identity of its own; its partitions fetch the records that they are missing, and count only when they are in sync again",
		"dir", d.o.Dir, "was", old, "is", d.identity.DirectoryID)
}

func (d *Dir) storeIdentity() error {
	name := path.Join(d.o.Dir, identityName)
	if err := vfs.WriteFile(d.o.Env.FS, name, d.identity.encode()); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

// Propose notes, durably, with which cluster this directory may be founded, in one
// line. What is noted is never exchanged for something else.
func (d *Dir) Propose(proposal string) error {
	have := d.identity.Proposal
	invariant.Check(!d.identity.Founded && (have == "" || have == proposal) && !strings.ContainsAny(proposal, "\n\r"),
		"propose %q in a directory that holds %q, founded %v", proposal, have, d.identity.Founded)
	if have == proposal {
		return nil
	}
	d.identity.Proposal = proposal
	return d.storeIdentity()
}

// SetCluster notes, durably, the cluster of a directory that was opened Undecided, and
// which founding of it.
func (d *Dir) SetCluster(id kafka.ClusterID, founding kafka.Founding) error {
	have := d.identity.ClusterID
	invariant.Check(!id.IsZero() && (have.IsZero() || have == id), "cluster %s in a directory of cluster %s", id, have)
	if have == id && d.identity.Founding == founding {
		return nil
	}
	d.identity.ClusterID, d.identity.Founding = id, founding
	return d.storeIdentity()
}

// MarkFounded notes, durably, that the metadata log of this directory is
// complete. It is called when that is durable and before anything is decided in
// it, by the one who opened the directory.
func (d *Dir) MarkFounded() error {
	if d.identity.Founded && d.identity.Replaces.IsZero() {
		return nil
	}
	d.identity.Founded, d.identity.Replaces = true, kafka.DirectoryID{}
	d.identity.Proposal, _, _ = strings.Cut(d.identity.Proposal, ";")
	return d.storeIdentity()
}

// mustBeEmpty refuses to found an identity over somebody's data.
func (d *Dir) mustBeEmpty() error {
	entries, err := d.o.Env.FS.ReadDir(d.o.Dir)
	if err != nil {
		return fmt.Errorf("read %s: %w", d.o.Dir, err)
	}
	for _, e := range entries {
		if e.Name == lockName || e.Name == "lost+found" || strings.HasPrefix(e.Name, identityName) {
			continue
		}
		return &IdentityError{Dir: d.o.Dir, Cause: fmt.Sprintf("has no %s but is not empty (%s): it is not a Holdfast data directory, "+
			"or its identity is lost; nothing was changed. Check the path; if the file was deleted, move the directory aside "+
			"and start with an empty one, which copies from the other brokers", identityName, e.Name)}
	}
	return nil
}

func (d *Dir) found() Identity {
	id := Identity{NodeID: max(d.o.NodeID, 0)}
	if d.o.NodeID == kafka.NoBroker {
		id.NodeID = 1
	}
	if !d.o.Undecided {
		id.ClusterID = d.newCluster()
	}
	id.DirectoryID = kafka.DirectoryID(kafka.NewUUID(d.o.Env.Rand))
	return id
}

func (d *Dir) newCluster() kafka.ClusterID {
	if d.o.ClusterID.IsZero() {
		return kafka.ClusterID(kafka.NewUUID(d.o.Env.Rand))
	}
	return d.o.ClusterID
}

// agree compares what the caller asks for with what the disk says.
func (d *Dir) agree() error {
	if want := d.o.NodeID; want != kafka.NoBroker && want != d.identity.NodeID {
		return &IdentityError{Dir: d.o.Dir, Cause: fmt.Sprintf("belongs to node %d, not %d: start it with that node id, or use another directory", d.identity.NodeID, want)}
	}
	if want := d.o.ClusterID; !want.IsZero() && !d.identity.ClusterID.IsZero() && want != d.identity.ClusterID {
		return &IdentityError{Dir: d.o.Dir, Cause: fmt.Sprintf("belongs to cluster %s, not %s", d.identity.ClusterID, want)}
	}
	if d.identity.Recovering != "" {
		return &IdentityError{Dir: d.o.Dir, Cause: "\"holdfast cluster recover\" was interrupted here: run it again, and it continues where it stopped"}
	}
	if d.identity.Proposal != "" && !d.identity.Founded && !d.o.Undecided {
		return &IdentityError{Dir: d.o.Dir, Cause: "belongs to a cluster of several brokers that is not complete yet: start it with --bootstrap and the addresses of all brokers, as before"}
	}
	return nil
}
