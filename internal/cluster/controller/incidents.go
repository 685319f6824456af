package controller

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/protocol/kafka"
)

// Incidents (entries of the loss ledger) are derived from a decision's metadata records and are committed together
// with them. A new command that deletes a topic or forces a recovery therefore cannot forget to update the ledger.

// WithPrincipal returns the command with the requesting principal set, if the loss ledger records the principal for
// that command type.
func WithPrincipal(command Command, by kafka.Principal) Command {
	// JSON can carry only valid UTF-8.
	command, _ = swapPrincipal(command, kafka.Principal(strings.ToValidUTF8(string(by), "?")))
	return command
}

// principalOf returns the principal that WithPrincipal set on the command.
func principalOf(command Command) kafka.Principal {
	_, by := swapPrincipal(command, "")
	return by
}

// swapPrincipal returns a copy of the command with the principal `by`, and the previous principal. Its switch is
// the only list of the commands that carry a principal.
func swapPrincipal(command Command, by kafka.Principal) (_ Command, old kafka.Principal) {
	switch c := command.(type) {
	case DeleteTopics:
		c.By, old = by, c.By
		return c, old
	case PurgeTopics:
		c.By, old = by, c.By
		return c, old
	case AlterConfigs:
		c.By, old = by, c.By
		return c, old
	case ForceRecovery:
		c.By, old = by, c.By
		return c, old
	case UnregisterBroker: // Unregistering can shorten retention if the default came from that broker's file.
		c.By, old = by, c.By
		return c, old
	case DeclareRecordsLost:
		c.By, old = by, c.By
		return c, old
	case PromoteMirrors:
		c.By, old = by, c.By
		return c, old
	case SkipDamage:
		c.By, old = by, c.By
		return c, old
	case EndRestore:
		c.By, old = by, c.By
		return c, old
	case AcceptLosses:
		c.By, old = by, c.By
		return c, old
	}
	return command, ""
}

// incidentsOf returns the loss ledger entries for the destructive changes in the records, at most one entry per
// cause. With one entry per partition, a single command could push all older entries out of the ledger.
func incidentsOf(image *meta.Image, records []meta.Record) []meta.Incident {
	deleted, forced := meta.Incident{Cause: meta.TopicDeleted}, meta.Incident{Cause: meta.RecoveryForced}
	var replaced meta.Incident
	noted := hasLossIncident(records)
	for _, r := range records {
		switch r := r.(type) {
		case *meta.RemoveTopic:
			if t := image.TopicByID(r.ID); t.Deleted == nil {
				addTopic(&deleted, t)
			}
		case *meta.TopicLifecycle:
			if t := image.TopicByID(r.ID); t.Deleted == nil && r.Deleted != nil {
				addTopic(&deleted, t)
			}
		case *meta.PartitionChange:
			if r.Fields&meta.SetForced != 0 && r.Forced != nil && !noted {
				forced.Reason = r.Forced.Reason
				forced.Add(meta.Range{Topic: image.TopicByID(r.TopicID).Name, Partition: r.Index, From: r.Forced.Cut, To: kafka.NoOffset})
			}
		case *meta.Broker:
			if old := image.Broker(r.ID); old != nil && len(old.Directories) > 0 && !slices.ContainsFunc(r.Directories, old.HasDirectory) {
				replaced = replacedDirectory(image, old, r)
			}
		}
	}
	if topics := len(deleted.Ranges); topics > 1 { // The entry may be too small to list every topic.
		deleted.Reason = fmt.Sprintf("%d topics in one request", topics)
	}
	var list []meta.Incident
	for _, x := range []meta.Incident{deleted, forced, replaced} {
		if x.Partitions > 0 || x.Cause == meta.DirectoryReplaced {
			list = append(list, x)
		}
	}
	return list
}

func addTopic(x *meta.Incident, t *meta.Topic) {
	x.Partitions += len(t.Partitions)
	x.Ranges = append(x.Ranges, meta.WholeTopic(t.PlainName()))
}

// purgedTopics returns one loss ledger entry for all deleted topics that this decision removes permanently, or nil
// if it removes none.
func (d *decision) purgedTopics() []meta.Incident {
	x := meta.Incident{Cause: meta.TopicPurged, Attribution: meta.Attribution{Reason: d.purgedFor}}
	var empty, others []*meta.Topic
	for _, r := range d.records {
		removal, is := r.(*meta.RemoveTopic)
		if !is {
			continue
		}
		switch t := d.image.TopicByID(removal.ID); {
		case t.Deleted == nil:
		case t.Deleted.Empty:
			empty = append(empty, t)
		default:
			others = append(others, t)
		}
	}
	x.Empty = len(others) == 0
	for _, t := range slices.Concat(others, empty) { // If the entry is too small, it leaves out the empty topics.
		addTopic(&x, t)
	}
	switch topics := len(x.Ranges); {
	case topics == 0:
		return nil
	case topics > 1: // The entry may be too small to list every topic.
		x.Reason = fmt.Sprintf("%d topics: %s", topics, x.Reason)
	}
	return []meta.Incident{x}
}

// replacedDirectory returns the loss ledger entry for a broker that registered with a different data directory. The
// entry does not count as a loss, because the replicas are copied again or wait for an operator.
func replacedDirectory(image *meta.Image, old, next *meta.Broker) meta.Incident {
	x := meta.Incident{Cause: meta.DirectoryReplaced}
	x.Reason = fmt.Sprintf("broker %d has data directory %s in place of %s", next.ID, next.Directories[0], old.Directories[0])
	for t, p := range image.Hosted(next.ID) {
		x.Add(meta.Range{Topic: t.Name, Partition: p.Index, From: kafka.NoOffset, To: kafka.NoOffset})
	}
	return x
}

// mayShorten reports whether the record can change the policy (retention, compaction, durability or min ISR) of an
// existing topic. It is a cheap filter, because comparing policies may visit every topic.
func mayShorten(image *meta.Image, r meta.Record) bool {
	switch r := r.(type) {
	case *meta.Config:
		of := r.Resource
		return of.Type == meta.ResourceBroker || of.Type == meta.ResourceTopic && image.TopicByName(of.Name) != nil
	case *meta.StatedDefaults, *meta.StoredDefaults, *meta.RemoveBroker:
		return true
	}
	return false
}

// shortenedPolicy returns one loss ledger entry if this decision weakens the effective retention or another policy
// of any topic, and nil otherwise. It covers topic settings, cluster settings and the brokers' configuration files.
func (d *decision) shortenedPolicy() ([]meta.Incident, error) {
	if !slices.ContainsFunc(d.records, func(r meta.Record) bool { return mayShorten(d.image, r) }) {
		return nil, nil
	}
	after, delta, err := d.image.Apply(d.image.Offset()+1, d.records)
	if err != nil {
		return nil, fmt.Errorf("compare policies: %w", err)
	}
	var changes, topics []string
	for _, s := range policy.Shortened(d.in.Config, d.in.Config.NodeID, d.image, after, delta.TopicIDs()) {
		changes = append(changes, fmt.Sprintf("%s from %s to %s", s.Key, cmp.Or(s.From, "nothing"), cmp.Or(s.To, "nothing")))
		topics = append(topics, s.Topics...)
	}
	if len(changes) == 0 {
		return nil, nil
	}
	x := meta.Incident{Cause: meta.PolicyShortened}
	slices.Sort(topics)
	for _, name := range slices.Compact(topics) {
		x.Partitions += len(after.TopicByName(name).Partitions)
		x.Ranges = append(x.Ranges, meta.WholeTopic(name))
	}
	if x.Reason = strings.Join(changes, "; "); len(x.Ranges) > 1 { // The entry may be too small to list every topic.
		x.Reason = fmt.Sprintf("%d topics: %s", len(x.Ranges), x.Reason)
	}
	return []meta.Incident{x}, nil
}

// noteIncidents emits the loss ledger entries for the decision's records. It runs at the end of a decision.
func (d *decision) noteIncidents(by kafka.Principal) error {
	shortened, err := d.shortenedPolicy()
	if err != nil {
		return err
	}
	for _, x := range slices.Concat(incidentsOf(d.image, d.records), d.purgedTopics(), d.forcedPromotion(), d.rangeIncidents(), shortened) {
		x.At, x.By = d.in.Now, by
		d.emit(x.Clipped())
	}
	return nil
}
