package archive

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Head is the header of a restore point. It is the first line of the object, so that a listing can read it without
// the body.
type Head struct {
	Format  int    `json:"format"`
	Point   string `json:"point"`
	Cluster string `json:"cluster"`
	// Previous is the id of the restore point that the owner stored before this one, or empty if there is none or
	// it is unknown. The number alone does not identify the predecessor, because failed points leave gaps.
	Previous string `json:"previous,omitzero"`
	// Horizon is the number of the oldest restore point that the owner retained when it stored this point.
	Horizon int64 `json:"horizon,omitzero"`
	// The restore point contains everything committed before Began, and nothing written after Finished.
	Began    kafka.Timestamp `json:"began"`
	Finished kafka.Timestamp `json:"finished"`

	Topics     int   `json:"topics"`
	Partitions int   `json:"partitions"`
	Bytes      int64 `json:"bytes"`
	Groups     int   `json:"groups"`
	Incomplete int   `json:"incomplete"` // Incomplete counts the partitions that lack records.
	// Silent counts the __consumer_offsets partitions whose coordinator did not reply. Their groups have the
	// committed offsets of an earlier restore point, or none.
	Silent int `json:"silent"`

	BodySize int    `json:"body_size"`
	BodySum  uint32 `json:"body_crc32c"`
}

// IsComplete reports whether the restore point has all records of its partitions, and the current committed offsets
// of all groups.
func (h Head) IsComplete() bool { return h.Incomplete == 0 && h.Silent == 0 }

// Body is the content of a restore point: topics, committed offsets, settings and access control.
type Body struct {
	Topics []Topic `json:"topics"`
	Groups []Group `json:"groups"`
	// Defaults holds the default topic settings at backup time that determine what a topic retains and accepts.
	Defaults map[string]string `json:"defaults,omitzero"`
	// Settings holds the cluster-wide dynamic settings.
	Settings map[string]string `json:"settings,omitzero"`
	// Access holds encoded metadata records for credentials, ACLs, quotas and group settings.
	Access []byte `json:"access,omitzero"`
}

// Topic is a topic in a restore point: a client's topic, or the schema registry's topic.
type Topic struct {
	ID      TopicID `json:"id"`
	Name    string  `json:"name"`
	Deleted bool    `json:"deleted,omitzero"` // Deleted is true if the topic was deleted but not yet purged.
	// Excluded is true if the topic cannot be restored, because it had archive.enable=false or was a cancelled copy
	// (see IsCancelled).
	Excluded   bool              `json:"excluded,omitzero"`
	Replicas   int               `json:"replicas"`
	Settings   map[string]string `json:"settings,omitzero"` // Settings holds the topic-level overrides.
	Partitions []Partition       `json:"partitions"`
	// PartOf is the id of the original topic, if this topic began as a copy that was never completed.
	PartOf TopicID `json:"part_of,omitzero"`
	// MirrorOf is the id of the source topic in another cluster, if this topic was a mirror that was still copying.
	MirrorOf TopicID `json:"mirror_of,omitzero"`
	// IsRegistry is true for the built-in schema registry's topic, __schemas. A restore merges its schemas instead
	// of creating the topic.
	IsRegistry bool `json:"registry,omitzero"`
}

// BeingRestored is the value of Partition.Lacks for a topic that a restore was still filling.
const BeingRestored = "it is being restored"

// IsBeingRestored reports whether a restore was still filling the topic when the restore point was made.
func (t *Topic) IsBeingRestored() bool { return t.Partition(0).Lacks == BeingRestored }

// IsCancelled reports whether the topic is a copy that was deleted before it was complete.
func (t *Topic) IsCancelled() bool { return t.Deleted && t.Excluded && t.IsPartial() }

// IsPartial reports whether the topic began as a copy that was never confirmed to be complete.
func (t *Topic) IsPartial() bool { return t.PartOf != TopicID{} }

// IsMirror reports whether the topic was a mirror, and so has only the records copied from its source so far.
func (t *Topic) IsMirror() bool { return t.MirrorOf != TopicID{} }

// IsIncomplete reports whether the restore point lacks records that the topic had, or that a running restore had
// yet to copy into the topic.
func (t *Topic) IsIncomplete() bool {
	return slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.Lacks != "" })
}

// Partition is a partition in a restore point: the offsets [From, To) of a manifest.
type Partition struct {
	From  kafka.Offset `json:"from"`
	To    kafka.Offset `json:"to"`
	Bytes int64        `json:"bytes,omitzero"`
	// Version is the manifest's version. It is set even if the manifest is empty and has no object.
	Version  int64  `json:"version,omitzero"`
	Manifest Object `json:"manifest,omitzero"`
	// Break is the last manifest version that started over because the log had lost archived records, or 0. Restore
	// points with a lower Version may have the lost records. See meta.Manifest.Break.
	Break int64 `json:"break,omitzero"`
	// Lacks says why the partition is incomplete. It is empty for a complete partition.
	Lacks string `json:"incomplete,omitzero"`
	// Tiered is true if the partition was tiered when the restore point began. From is then at least its
	// meta.Tier.Start, and Evictable is its meta.Tier.Evictable of that time. The owner raises Evictable to To later.
	Tiered    bool         `json:"tiered,omitzero"`
	Evictable kafka.Offset `json:"evictable,omitzero"`
	// OldestAge is the meta.Manifest.OldestAge of a tiered partition.
	OldestAge kafka.Timestamp `json:"oldest_age,omitzero"`
	// Kept is meta.Manifest.Kept.
	Kept kafka.Offset `json:"kept,omitzero"`
	// Cleaned and Reaped are the fields of the same names in meta.Manifest.
	Cleaned kafka.Offset `json:"cleaned,omitzero"`
	Reaped  kafka.Offset `json:"reaped,omitzero"`
	// MatchesLog is true for a tiered partition whose leader's log had the same records as the manifest.
	MatchesLog bool `json:"matches_log,omitzero"`
}

// Group holds the committed offsets of one consumer group or share group.
type Group struct {
	Name    string   `json:"name"`
	Commits []Commit `json:"commits"`
	// ShareTopics lists all topics that a share group reads. The topics need not exist or be in the restore point.
	ShareTopics []string `json:"queues,omitzero"`
}

// Commit is a group's committed offset in one partition.
type Commit struct {
	Topic     TopicID              `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Offset    kafka.Offset         `json:"offset"`
	Metadata  string               `json:"metadata,omitzero"`
	Share     bool                 `json:"share,omitzero"` // Share is true if Offset is the start offset of a share-partition.
	// Unstarted is true if the group had no offset in the partition, and would have begun at its log start. Offset is then 0.
	Unstarted bool `json:"unstarted,omitzero"`
}

// Point is a restore point: the topics, committed offsets, users and ACLs of a cluster at one moment.
type Point struct {
	Head
	Body Body `json:"body"`
}

// Partition returns the partition with the given index. The result is zero if `t` is nil or has no such partition.
func (t *Topic) Partition(index kafka.PartitionIndex) Partition {
	if t == nil || index < 0 || int(index) >= len(t.Partitions) {
		return Partition{}
	}
	return t.Partitions[index]
}

// Offsets returns the total number of offsets in all partitions of the topic.
func (t *Topic) Offsets() (n int64) {
	for _, p := range t.Partitions {
		n += int64(p.To - p.From)
	}
	return n
}

// Registry returns the schema registry's topic in the restore point, or nil.
func (p *Point) Registry() *Topic {
	if i := slices.IndexFunc(p.Body.Topics, func(t Topic) bool { return t.IsRegistry }); i >= 0 {
		return &p.Body.Topics[i]
	}
	return nil
}

// ByID returns the restore point's topics, keyed by topic id.
func (p *Point) ByID() map[kafka.TopicID]*Topic {
	all := make(map[kafka.TopicID]*Topic, len(p.Body.Topics))
	for i := range p.Body.Topics {
		all[kafka.TopicID(p.Body.Topics[i].ID)] = &p.Body.Topics[i]
	}
	return all
}

const (
	// HeadBytesMax is how many bytes to read from a restore point to be sure of getting the whole header line.
	HeadBytesMax = 1024
	// BodyBytesMax limits the size of a restore point's body, both compressed and uncompressed.
	BodyBytesMax = 512 << 20

	pointMagic = "HOLDFAST-POINT "
	headAt     = len(pointMagic) + len("00000000 ")
)

// Encode fills in the header's counts and checksum from the body, and returns the bytes of the restore point's
// object.
func (p *Point) Encode() ([]byte, error) {
	p.Head = Head{Format: Format, Point: p.Point, Cluster: p.Cluster, Began: p.Began, Finished: p.Finished, Silent: p.Silent,
		Groups: len(p.Body.Groups), Previous: p.Previous, Horizon: p.Horizon}
	for _, t := range p.Body.Topics {
		p.count(t)
	}
	text, err := json.Marshal(p.Body)
	if err == nil && len(text) > BodyBytesMax {
		err = fmt.Errorf("it has %d bytes, at most %d", len(text), BodyBytesMax)
	}
	var body bytes.Buffer
	packer := gzip.NewWriter(&body)
	_, packed := packer.Write(text)
	if err := errors.Join(err, packed, packer.Close()); err != nil {
		return nil, fmt.Errorf("encode point %s: %w", p.Point, err)
	}
	p.BodySize, p.BodySum = body.Len(), Sum(body.Bytes())
	head, _ := json.Marshal(p.Head) // Marshalling numbers and strings cannot fail.
	return append(fmt.Appendf(nil, "%s%08x %s\n", pointMagic, Sum(head), head), body.Bytes()...), nil
}

func (h *Head) count(t Topic) {
	if t.Excluded {
		return
	}
	h.Topics, h.Partitions = h.Topics+1, h.Partitions+len(t.Partitions)
	for _, x := range t.Partitions {
		if h.Bytes += x.Bytes; x.Lacks != "" {
			h.Incomplete++
		}
	}
}

// ParseHead parses the header from the first bytes of a restore point, and returns the byte position at which the
// body begins.
func ParseHead(first []byte) (h Head, bodyAt int, _ error) {
	line, _, whole := bytes.Cut(first, []byte("\n"))
	if !whole || len(line) < headAt || string(line[:headAt]) != fmt.Sprintf("%s%08x ", pointMagic, Sum(line[headAt:])) {
		return h, 0, ErrChecksum
	}
	switch err := json.Unmarshal(line[headAt:], &h); {
	case h.Format > Format:
		return h, 0, ErrNewer
	case err != nil || h.BodySize < 1 || h.BodySize > BodyBytesMax:
		return h, 0, errors.New("it is no restore point")
	}
	return h, len(line) + 1, nil
}

// ParseBody verifies, decompresses and parses the body of the restore point with the header `h`.
func ParseBody(h Head, packed []byte) (*Point, error) {
	if len(packed) != h.BodySize || Sum(packed) != h.BodySum {
		return nil, ErrChecksum
	}
	p := &Point{Head: h}
	text, err := gzip.NewReader(bytes.NewReader(packed))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(text, BodyBytesMax)).Decode(&p.Body)
	}
	if err != nil {
		return nil, fmt.Errorf("it is no restore point: %w", err)
	}
	for _, t := range p.Body.Topics {
		for i, x := range t.Partitions {
			_, named := VersionOf(x.Manifest.Name)
			isValid := named && x.Manifest.Size > 0 && x.Manifest.Size <= ListBytesMax || x.Manifest == Object{} && x.From == x.To
			if !isValid || x.From < 0 || x.From > x.To {
				return nil, fmt.Errorf("it has no manifest for the offsets of %.300q, partition %d", t.Name, i)
			}
		}
	}
	return p, nil
}
