package node

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/config"
	"holdfast/internal/platform/units"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
)

// warnings are checks that hold and have something to say: the broker serves, and its
// operator should do something.
func (n *Node) warnings() (list []finding.Finding) {
	take := func(results ...finding.Finding) { list = append(list, finding.Found(results...)...) }
	image := n.quorum.Image()
	var taken []kafka.TopicIDPartition
	for id, err := range n.failedLogs() {
		if _, is := errors.AsType[*datadir.NameTakenError](err); is {
			taken = append(taken, id)
		}
	}
	take(healthcheck.BadNames(image, taken))
	take(n.deletedDamage(image))
	take(healthcheck.DeletedInUse(image)...)
	if err := n.probe.Reading().Err; err != nil && !n.dir.Full() && n.dir.Err() == nil {
		take(healthcheck.FailedProbe(err))
	}
	take(finding.OpenFiles.New(n.tooManyLogs()))
	if inodes := n.dir.ScarceInodes(); inodes != nil {
		take(finding.FewInodes.Newf("the file system of %s has %d of its %d inodes free, and every new file needs one: %s",
			n.dir.Path(), inodes.Free, inodes.Total, sayInodes))
	}
	for _, w := range n.broker.Settings().Unsafe() {
		kind := finding.UnsafeSetting
		if strings.HasPrefix(w.Key, "log.dir") {
			kind = finding.TemporaryDirectory
		}
		take(kind.New(w.String()))
	}
	if !(healthcheck.Broker{Checks: list}).Has(finding.TemporaryDirectory) {
		take(finding.VolatileFileSystem.New(n.o.Ephemeral))
	}
	for _, reason := range n.throttledReplicas() {
		take(finding.ReplicationThrottled.New(reason))
	}
	expired, aged := n.oldCertificates()
	for _, reason := range expired {
		take(finding.CertificateExpires.New(reason).As(finding.Problem))
	}
	for _, reason := range aged {
		take(finding.CertificateExpires.New(reason))
	}
	for _, reason := range n.openListeners() {
		take(finding.OpenListener.New(reason))
	}
	for _, reason := range append(ineffectiveACLs(image, n.broker.Settings().Access.Mode), unreadGroups(image, n.o.Config)...) {
		take(finding.IneffectiveACLs.New(reason))
	}
	take(finding.IncompleteUserGroups.New(incompleteGroupsWarning(n.api.RefusedForIncompleteGroups())))
	take(finding.ListenersDiffer.New(missingListeners(image, n.dir.Identity().NodeID)))
	producers := n.broker.ProducerMemory()
	memory := finding.ProducerMemory.New(n.producerMemoryWarning(producers))
	if producers.IsFull() {
		memory.Severity = finding.Problem
	}
	take(memory)
	take(finding.CompactionLate.New(n.lateCompaction()))
	take(finding.NameDenied.New(n.deniedNames(image)))
	take(finding.ClockSkew.New(n.time.Warning()))
	take(finding.LastRunUnwritable.New(n.runs.warning()))
	take(slices.Concat(n.unreadChecks(), n.missedChecks(), n.stormChecks(), shareGroupChecks(n.dispatcher.Problems()))...)
	take(n.hiddenGroupsCheck())
	take(finding.AuditLogUnwritable.New(n.auditWarning()))
	uneven := n.life.Balance.Imbalance()
	take(healthcheck.LeaderImbalance(uneven.LedByOthers, uneven.Preferred, uneven.Topic, uneven.For, n.broker.Settings().BalanceLeaders))
	take(healthcheck.MinISRHeadroom(image))
	take(healthcheck.BoundedMinISR(n.broker.Settings(), image))
	take(healthcheck.Policy(n.broker.Settings(), image, n.broker.Doubted.All())...)
	return list
}

// unexplained are the logs that do not open for a reason that has no check of its own.
func (n *Node) unexplained() map[kafka.TopicIDPartition]error {
	failed := n.failedLogs()
	maps.DeleteFunc(failed, func(_ kafka.TopicIDPartition, err error) bool {
		_, taken := errors.AsType[*datadir.NameTakenError](err)
		return taken || errors.Is(err, datadir.ErrTooManyLogs)
	})
	return failed
}

// tooManyLogs says that partitions stay closed so that clients can get in.
func (n *Node) tooManyLogs() string {
	closed := 0
	for _, err := range n.failedLogs() {
		if errors.Is(err, datadir.ErrTooManyLogs) {
			closed++
		}
	}
	if closed == 0 {
		return ""
	}
	files := vfs.OpenFiles(n.o.Env.FS)
	return fmt.Sprintf("%s closed on this broker, without any loss: it keeps only %d open, to leave files for "+
		"clients, because %s. Deleting topics with --now, or purging deleted ones, helps too",
		units.PluralAs(closed, "partition is", "partitions are"), n.dir.Logs(), config.RaiseOpenFiles(files))
}

// sayOpenFiles tells at a start what the limit of open files allows.
func (n *Node) sayOpenFiles() {
	files := vfs.OpenFiles(n.o.Env.FS)
	if files == 0 {
		return
	}
	n.o.Log.Info("limit of open files", "files", files, "partitions", config.LogsMax(files), "connections", config.ConnectionsMax(files, n.dir.Logs()))
	if reason := n.tooManyLogs(); reason != "" {
		n.o.Log.Error(reason)
	}
}
