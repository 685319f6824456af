package catalog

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

// Head is the first line of a point, which a list of points reads alone.
type Head struct {
	Format  int    `json:"format"`
	Point   string `json:"point"`
	Cluster string `json:"cluster"`
	// Previous is the point that its owner had stored before; empty: none, or not known. Numbers also have gaps for failed points.
	Previous string `json:"previous,omitzero"`
	// Horizon is the number of the oldest point that its owner still kept.
	Horizon int64 `json:"horizon,omitzero"`
	// It has what was committed when it Began, and nothing that was written after it had Finished.
	Began    kafka.Timestamp `json:"began"`
	Finished kafka.Timestamp `json:"finished"`

	Topics     int   `json:"topics"`
	Partitions int   `json:"partitions"`
	Bytes      int64 `json:"bytes"`
	Groups     int   `json:"groups"`
	Incomplete int   `json:"incomplete"` // partitions
	// Silent counts the partitions of __consumer_offsets whose groups have the offsets of an earlier point, or none.
	Silent int `json:"silent"`

	BodySize int    `json:"body_size"`
	BodySum  uint32 `json:"body_crc32c"`
}

// IsComplete reports whether it lacks nothing.
func (h Head) IsComplete() bool { return h.Incomplete == 0 && h.Silent == 0 }

// Body is all that a point has.
type Body struct {
	Topics []Topic `json:"topics"`
	Groups []Group `json:"groups"`
	// Defaults are those in force that decide what a topic keeps and takes.
	Defaults map[string]string `json:"defaults,omitzero"`
	// Settings are the dynamic ones of the whole cluster.
	Settings map[string]string `json:"settings,omitzero"`
	// Access are metadata records: credentials, ACLs, quotas and the settings of groups.
	Access []byte `json:"access,omitzero"`
}

// Topic is one of clients, or that of the schema registry.
type Topic struct {
	ID         TopicID           `json:"id"`
	Name       string            `json:"name"`
	Deleted    bool              `json:"deleted,omitzero"`  // and not purged yet
	Excluded   bool              `json:"excluded,omitzero"` // by archive.enable=false, or see IsCancelled: it cannot be restored
	Replicas   int               `json:"replicas"`
	Settings   map[string]string `json:"settings,omitzero"` // its own
	Partitions []Partition       `json:"partitions"`
	// PartOf is the topic that this one began as a copy of, if the copy was never completed.
	PartOf TopicID `json:"part_of,omitzero"`
	// MirrorOf is the topic of another cluster that a link was still copying into this one.
	MirrorOf TopicID `json:"mirror_of,omitzero"`
	// IsRegistry marks the brokers' own __schemas. A restore merges its schemas, and makes no topic of it.
	IsRegistry bool `json:"registry,omitzero"`
}

// BeingRestored is what the partitions of a topic lack while a restore fills it.
const BeingRestored = "it is being restored"

// IsBeingRestored reports whether a restore was filling it.
func (t *Topic) IsBeingRestored() bool { return t.Partition(0).Lacks == BeingRestored }

// IsCancelled reports whether it is a copy that was deleted before it was complete.
func (t *Topic) IsCancelled() bool { return t.Deleted && t.Excluded && t.IsPartial() }

// IsPartial reports whether it began as a copy that was not known to be whole.
func (t *Topic) IsPartial() bool { return t.PartOf != TopicID{} }

// IsMirror reports whether it has only what a link had copied so far.
func (t *Topic) IsMirror() bool { return t.MirrorOf != TopicID{} }

// IsIncomplete reports whether the point lacks records that the topic had, or was about to get from a restore.
func (t *Topic) IsIncomplete() bool {
	return slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.Lacks != "" })
}

// Partition is the offsets [From, To) of a manifest.
type Partition struct {
	From     kafka.Offset `json:"from"`
	To       kafka.Offset `json:"to"`
	Bytes    int64        `json:"bytes,omitzero"`
	Version  int64        `json:"version,omitzero"` // of the manifest, also of one without an object
	Manifest Object       `json:"manifest,omitzero"`
	// Lacks says why it is incomplete; empty: it is not.
	Lacks string `json:"incomplete,omitzero"`
}

// Group is the committed offsets of one.
type Group struct {
	Name    string   `json:"name"`
	Commits []Commit `json:"commits"`
	// Queues are all topics that a share group reads. They need not exist, or be in the point.
	Queues []string `json:"queues,omitzero"`
}

// Commit is one committed offset.
type Commit struct {
	Topic     TopicID              `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Offset    kafka.Offset         `json:"offset"`
	Metadata  string               `json:"metadata,omitzero"`
	Share     bool                 `json:"share,omitzero"` // it is the start offset of a share group
}

// Point is a restore point.
type Point struct {
	Head
	Body Body `json:"body"`
}

// Partition is zero where the point has no such one.
func (t *Topic) Partition(index kafka.PartitionIndex) Partition {
	if t == nil || index < 0 || int(index) >= len(t.Partitions) {
		return Partition{}
	}
	return t.Partitions[index]
}

// Offsets counts those of all its partitions.
func (t *Topic) Offsets() (n int64) {
	for _, p := range t.Partitions {
		n += int64(p.To - p.From)
	}
	return n
}

// Registry is the topic with its schemas, or nil.
func (p *Point) Registry() *Topic {
	if i := slices.IndexFunc(p.Body.Topics, func(t Topic) bool { return t.IsRegistry }); i >= 0 {
		return &p.Body.Topics[i]
	}
	return nil
}

// ByID has its topics.
func (p *Point) ByID() map[kafka.TopicID]*Topic {
	all := make(map[kafka.TopicID]*Topic, len(p.Body.Topics))
	for i := range p.Body.Topics {
		all[kafka.TopicID(p.Body.Topics[i].ID)] = &p.Body.Topics[i]
	}
	return all
}

const (
	// HeadBytesMax is enough for the first line.
	HeadBytesMax = 1024
	// BodyBytesMax bounds a body, packed or not.
	BodyBytesMax = 512 << 20

	pointMagic = "HOLDFAST-POINT "
	headAt     = len(pointMagic) + len("00000000 ")
)

// Encode counts what the head says of the body, and returns the object.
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
	head, _ := json.Marshal(p.Head) // it has only numbers and names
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

// ParseHead reads the first bytes of a point, and says where its body begins.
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

// ParseBody reads the rest.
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
			isSound := named && x.Manifest.Size > 0 && x.Manifest.Size <= ListingBytesMax || x.Manifest == Object{} && x.From == x.To
			if !isSound || x.From < 0 || x.From > x.To {
				return nil, fmt.Errorf("it has no manifest for the offsets of %.300q, partition %d", t.Name, i)
			}
		}
	}
	return p, nil
}
