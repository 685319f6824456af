package account

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/restore"
)

// backup describes what the newest restore point contains of a topic.
type backup struct {
	hasArchive bool
	point      *archive.Head // Nil if there is no restore point, or if it is unknown.
	partitions []archive.Partition
	proof      *archivecall.PointHealth
}

// fetchBackup looks the topic up in the newest restore point. The result may name the restore point even if an
// error is returned, because only administrators may see a restore point's contents.
func (s Source) fetchBackup(ctx context.Context, t topic) (backup, error) {
	status, err := ops.Archive(ctx, s.Conn)
	b := backup{hasArchive: status.Archive != ""}
	if err != nil || !b.hasArchive {
		return b, err
	}
	call := archivecall.Call{Kind: archivecall.Show, Topics: []string{t.name}, Choice: archivecall.Choice{TopicID: archive.TopicID(t.id)}}
	// Name the restore point, or the broker would search every restore point for a topic that is new.
	if status.Watch != nil && status.Watch.Newest != nil {
		b.point, call.Choice.Point = status.Watch.Newest, status.Watch.Newest.Point
	}
	shown, err := s.callArchive(ctx, call)
	if err != nil {
		return b, err
	}
	saved := shown.Topic(t.name)
	if shown.Point == nil || saved == nil || saved.ID != call.Choice.TopicID {
		return b, errors.New("the broker has shown another topic")
	}
	b.point, b.partitions, b.proof = shown.Point, saved.Partitions, shown.Health
	return b, nil
}

func (s Source) callArchive(ctx context.Context, call archivecall.Call) (archivecall.Reply, error) {
	cluster := restore.Cluster{Conn: s.Conn, OnRetry: func(string) {}}
	shown, err := cluster.Call(ctx, call)
	if !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return shown, err
	}
	if s.Operator == nil {
		return shown, errNoAdministrator
	}
	if cluster.Conn, err = s.Operator(ctx); err != nil {
		return shown, fmt.Errorf("%w, and the broker's secret was no login here: %w", errNoAdministrator, err)
	}
	defer cluster.Conn.Client.Close()
	return cluster.Call(ctx, call)
}

var errNoAdministrator = errors.New("that needs a login with the ALTER permission on the cluster")

func backupStage(log []lag.PartitionLag, archive queryResult[backup]) Stage {
	const restsOn = "the offsets that the newest restore point lists"
	s, b := Stage{Kind: Backup}, archive.value
	if b.point != nil {
		s.Name = b.point.Point
		s.note("restore point %s of %s is %s", s.Name, time.UnixMilli(int64(b.point.Began)).UTC().Format(time.RFC3339),
			map[bool]string{true: "complete", false: "incomplete"}[b.point.IsComplete()])
	}
	switch {
	case archive.err != nil:
		s.noteUnknown("what the archive has of this topic: %v", archive.err)
		s.addUnknownCopy(restsOn)
		return s
	case !b.hasArchive:
		s.note("the cluster makes no backups; `holdfast archive init` begins them")
		return s
	case b.proof == nil || b.proof.Verdict == archivecall.VerdictUnread:
		s.note("it has not been read back in full")
	case b.proof.Verdict == archivecall.VerdictVerified:
		s.note("it was read back, and is verified")
	default:
		s.noteUnknown("the point is %s; `holdfast archive verify` says what can be read", b.proof.Verdict)
		s.addUnknownCopy(restsOn)
		return s
	}
	h := copyRanges{spans: map[int32]span{}}
	for i, p := range b.partitions {
		h.spans[int32(i)] = span{int64(p.From), int64(p.To)}
		if p.Lacks != "" {
			h.hasHoles = true
			s.note("partition %d is incomplete: %s", i, p.Lacks)
		}
	}
	s.addCopy(log, h, restsOn)
	return s
}
