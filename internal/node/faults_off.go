//go:build !faults

package node

import (
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/copying/archivesvc"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/dropsvc"
)

// planted are the faults that this process was asked to have. This build has
// none; a build with the tag "faults" reads them from the environment, so that
// the rigs can prove that they would notice.
type planted struct{}

func plantedFaults(string) planted { return planted{} }

func (planted) fs(real vfs.FS) vfs.FS { return real }

func (planted) partition() partition.Faults { return partition.Faults{} }

func (planted) dispatch() sharepartitionsvc.Faults { return sharepartitionsvc.Faults{} }

func (planted) coord() groupsvc.Faults { return groupsvc.Faults{} }

func (planted) cleaner() compactionsvc.Faults { return compactionsvc.Faults{} }

func (planted) mirror() mirrorsvc.Faults { return mirrorsvc.Faults{} }

func (planted) archiver() archivesvc.Faults { return archivesvc.Faults{} }

func (planted) lifecycle() lifecycle.Faults { return lifecycle.Faults{} }

func (planted) bookkeeper() dropsvc.Faults { return dropsvc.Faults{} }
