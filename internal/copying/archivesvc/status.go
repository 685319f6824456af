package archivesvc

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
)

// statusTimeout limits the wait for other brokers' status. A status report has 2.5 s in total, so this leaves time
// to report which brokers did not reply.
const statusTimeout = 1500 * time.Millisecond

// Summary returns the backup status that follows from `image` and the local settings, without contacting other
// brokers. It returns nil if the broker has no archive.url, and the cluster has no archive, no running restore
// and no attached topic.
func (s *Service) Summary(image *meta.Image) *archivecall.Summary {
	settings, of := s.o.Broker.Settings(), image.Archive()
	store, _ := settings.Archive.Store("")
	o := &archivecall.Summary{URL: store.URL, OldestAge: archivecall.Never, Age: archivecall.Never, CompleteAge: archivecall.Never}
	for _, r := range image.Restores() {
		if r.IsRunning() {
			o.Restoring++
		}
	}
	countUnowned(image, o)
	switch {
	case of == nil && o.URL == "" && o.Restoring == 0 && image.TierCount() == 0:
		return nil
	case of == nil:
		return o
	}
	now := s.clusterTime()
	age := func(at kafka.Timestamp) time.Duration { return time.Duration(max(0, now-at)) * time.Millisecond }
	o.Archive, o.Ownership, o.Owned = of.ID, of.Ownership.String(), age(of.Since)
	o.IsTiered = image.TierCount() > 0
	o.Adopted = of.Generation > 1 && of.Horizon == 0
	o.Interval, o.History, o.ExpiryBlocked = settings.Archive.Interval, settings.Archive.History, controller.ExpiryBlocker(image, settings)
	verification := image.Verification()
	for p := range image.PointsFrom(0) {
		if p.Stored == 0 {
			continue
		}
		if o.Points++; o.Points == 1 {
			o.OldestAge = age(p.Began)
		}
		if o.Age, o.Lacking = age(p.Began), p.Lacking; p.Lacking == 0 && !verification.IsDamaged(p) {
			o.CompleteAge = o.Age
		}
	}
	if o.ExpiryBlocked == "" && o.Lacking > 0 && o.Exposure() > max(o.History, o.AgeMax()) {
		o.ExpiryBlocked = "the last complete one stays until another is complete. Repair what the new ones lack, " +
			"or give that topic archive.enable=false"
	}
	if archivestore.ReadsBack(image, of.ID) {
		o.Reading = readBackStatus(image, settings, now)
		o.ExpiryBlocked = cmp.Or(o.ExpiryBlocked, whyExpiryWaits(image, settings, now-kafka.Timestamp(o.AgeMax().Milliseconds())))
	}
	return o
}

// BrokerStatus returns the state of this broker's uploads, deletions and reads. It does not contact other brokers.
func (s *Service) BrokerStatus() archivecall.BrokerStatus {
	w, image := archivecall.BrokerStatus{Broker: s.o.Self, Deleted: s.deleted.Load()}, s.o.Quorum.Image()
	w.ReadBytes, w.ReadRequests = s.reader.bytes.Load(), s.reader.requests.Load()
	s.monitor.fillStatus(&w)
	w.Rules = s.lifecycle.known(image.Archive())
	s.uploader.fillStatus(image, &w)
	w.UploadLimit = s.uploader.limit.awaitedRate()
	s.sweeper.fillStatus(&w)
	for _, c := range []*deletionRetry{s.expirer.expireRetry, s.expirer.deleteRetry, s.purger.retry, s.sweeper.retry, s.orphans.retry} {
		c.fillStatus(&w)
	}
	if s.o.TierWork != nil {
		w.Tier = s.o.TierWork()
	}
	if w.Tier != nil {
		s.retention.fillStatus(image, w.Tier)
		w.Tier.BacklogGrowsFor = s.uploader.trend.growsFor()
	}
	sortErrors(w.Failing)
	return w
}

func (s *Service) controllerStatus() (archivecall.ControllerStatus, error) {
	if !s.isController() {
		return archivecall.ControllerStatus{}, s.notController()
	}
	w := s.scheduler.snapshot()
	s.checkers.readBack.fillStatus(&w)
	s.checkers.scrub.fillStatus(&w)
	s.tiers.fillStatus(&w)
	w.Stalled = s.o.Restorer.Stalled()
	return w, nil
}

// Status collects the full backup status from the active controller and all unfenced brokers.
func (s *Service) Status(ctx context.Context) archivecall.Status {
	image := s.o.Quorum.Image()
	var status archivecall.Status
	status.OldestAge, status.Age, status.CompleteAge = archivecall.Never, archivecall.Never, archivecall.Never
	if o := s.Summary(image); o != nil {
		status.Summary = *o
	}
	ctx, cancel := s.withTimeout(ctx, statusTimeout)
	defer cancel()
	var mu sync.Mutex
	asks := map[int]func(){
		-1: func() { status.Restores = s.o.Restorer.Status(ctx, image) },
		-2: func() {
			if a := s.call(ctx, s.o.Quorum.Describe().Leader, archivecall.Call{Kind: archivecall.GetControllerStatus}); a.Error == nil {
				status.Watch = &a.Controller
			}
		}}
	for _, b := range image.Brokers() {
		if image.Archive() == nil && image.TierCount() == 0 || b.Fenced {
			continue
		}
		asks[int(b.ID)] = func() {
			a := s.call(ctx, b.ID, archivecall.Call{Kind: archivecall.GetBrokerStatus})
			a.Broker.Broker, a.Broker.Silent = b.ID, a.Error != nil
			mu.Lock()
			defer mu.Unlock()
			status.Brokers = append(status.Brokers, a.Broker)
		}
	}
	parallel.Entries(asks, func(_ int, ask func()) { ask() })
	slices.SortFunc(status.Brokers, func(x, y archivecall.BrokerStatus) int { return cmp.Compare(x.Broker, y.Broker) })
	for i := 0; status.Watch != nil && i < len(status.Restores); i++ {
		status.Restores[i].Stalled = status.Watch.Stalled[status.Restores[i].Number]
	}
	return status
}
