package archivesvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

// These are the pauses between two readings of the store's lifecycle rules.
const (
	rulesEvery        = 24 * time.Hour
	refusedRulesEvery = time.Hour   // the store has refused to show its rules
	urgentRulesEvery  = time.Minute // a rule is a hazard, the credentials expire soon, or the store has not answered
)

// rulesNotReadYet is the hazard of a bucket that has not answered since the broker started. Without this hazard,
// each restart would evict records under a rule that deletes them.
const rulesNotReadYet = "this broker has not read the bucket's lifecycle rules yet"

// LifecycleHazard describes the lifecycle rule that deletes or freezes the archive's objects, or returns "" if this
// broker knows no such rule. A store that refuses to show its rules has no known hazard. Until a bucket has answered
// for the first time, the result says that the rules have not been read. The method does not contact the store.
func (s *Service) LifecycleHazard() string {
	settings, _ := s.o.Stores.Config.Archive.Store("")
	of := s.o.Quorum.Image().Archive()
	if settings.Bucket == "" || of == nil {
		return ""
	}
	return s.lifecycle.hazard(of.ID)
}

// pollLifecycle reads the store's lifecycle rules if a reading is due. It waits while the store fails, so that wrong
// keys are not taken for a missing permission.
func (s *Service) pollLifecycle(ctx context.Context) {
	of := s.o.Quorum.Image().Archive()
	if of == nil || !s.lifecycle.isDue(of.ID, s.now()) {
		return
	}
	a, isUsable := s.monitor.archive(of.ID)
	if !isUsable {
		return
	}
	rules, err := a.Store.(objects.RuleReader).Rules(ctx, of.ID)
	if isNew := s.lifecycle.record(of.ID, s.now(), rules, err); isNew {
		s.o.Log.Error("a lifecycle rule of the store endangers the archive; remove the rule", "rule", rules.Hazard)
	}
}

// lifecycleWatch holds what this broker has last learned about the store's lifecycle rules. It is safe for
// concurrent use.
type lifecycleWatch struct {
	mu          sync.Mutex
	archive     string // the id of the archive for which the rules were read
	rules       objects.Rules
	hasAnswered bool // the store has shown its rules, or has refused to show them
	next        time.Time
}

func (w *lifecycleWatch) isDue(archive string, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return archive != w.archive || !now.Before(w.next)
}

// readSoon makes the next reading due at once.
func (w *lifecycleWatch) readSoon() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.next = time.Time{}
}

// record stores the result of a reading, and reports whether the reading has found a new hazard. A failed reading
// never clears a known hazard.
func (w *lifecycleWatch) record(archive string, now time.Time, rules objects.Rules, err error) (isNew bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if archive != w.archive {
		w.archive, w.rules, w.hasAnswered = archive, objects.Rules{}, false
	}
	pause := urgentRulesEvery
	switch cause := objects.CauseOf(err); {
	case err == nil:
		isNew = rules.Hazard != "" && rules.Hazard != w.rules.Hazard
		w.rules, w.hasAnswered, pause = rules, true, rulesEvery
	case cause == objects.Denied || cause == objects.Failed:
		w.hasAnswered, pause = true, refusedRulesEvery
		w.rules.Unversioned = rules.Unversioned
	}
	if err != nil {
		w.rules.Unchecked = "the store's lifecycle rules were not checked: " + err.Error()
	}
	if w.rules.Hazard != "" || w.rules.Expiry != "" {
		pause = urgentRulesEvery
	}
	w.next = now.Add(pause)
	return isNew
}

func (w *lifecycleWatch) hazard(archive string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hasAnswered || archive != w.archive {
		return rulesNotReadYet
	}
	return w.rules.Hazard
}

func (w *lifecycleWatch) fillStatus(status *archivecall.BrokerStatus) {
	w.mu.Lock()
	defer w.mu.Unlock()
	status.Rules = w.rules
}
