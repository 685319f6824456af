package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/archivesvc"
	"holdfast/internal/copying/restoresvc"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/report"
)

// buildArchive creates the backup and restore services. It must run after the mirror service, which copies the
// records of a restore, and the schema registry have been built.
func (n *Node) buildArchive() {
	self := n.dir.Identity().NodeID
	stores := &archivestore.Stores{Self: self, DataDir: n.o.DataDir, Config: n.o.Config, Env: n.o.Env}
	if n.o.Mounts != nil {
		stores.Env.FS = n.o.Mounts
	}
	n.restorer = restoresvc.New(restoresvc.Options{Self: self, Clock: n.o.Env.Clock, Log: n.o.Log, Quorum: n.quorum, Broker: n.broker,
		Mirrors: n.mirrors, Stores: stores, Schemas: n.schemas.service.AsBroker, Removals: n.notices,
		Damaged: func(ctx context.Context, d restoresvc.Damage) { n.archiver.ReportRestoreDamage(ctx, d) }})
	n.archiver = archivesvc.New(archivesvc.Options{Self: self, Env: n.o.Env, Log: n.o.Log, Quorum: n.quorum, Broker: n.broker,
		Groups: n.coord, Stores: stores, Restorer: n.restorer, Mirrors: n.mirrors, Send: n.send, Faults: n.plant.archiver(),
		Removals: n.notices, Clean: func(p *partition.Partition) { n.cleaner.Watch(p) }, TierWork: n.tierWork, Memory: n.o.Memory,
		IsCompacting: n.isCompacting})
	stores.Metadata = n.archiver
}

// archiveStatus returns the status of the backup archive as JSON. It implements admin.Options.Archive.
func (n *Node) archiveStatus(ctx context.Context, _ string, query url.Values) ([]byte, error) {
	if !n.built.Load() {
		return nil, errors.New("the broker is starting")
	}
	var status archivecall.Status
	tier := tierStatus(n.quorum.Image(), n.broker.Settings().Archive)
	if !query.Has(report.TieredQuery) {
		if status = n.archiver.Status(ctx); tier != nil {
			tier.Topics = firstItems(tier.Topics)
		}
	}
	status.Tier = tier
	report, err := json.Marshal(status)
	if err != nil {
		return nil, fmt.Errorf("encode the status of the archive: %w", err)
	}
	return report, nil
}
