package archivesvc

import (
	"cmp"
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/storage/objects"
)

// These are the pauses between two readings of the store's lifecycle rules.
const (
	rulesEvery        = 24 * time.Hour
	refusedRulesEvery = time.Hour   // the store has refused to show its rules
	urgentRulesEvery  = time.Minute // a rule is a hazard, the credentials expire soon, or the reading has failed
)

// pollLifecycle reads the store's lifecycle rules if a reading is due. It waits while the store fails, so that wrong
// keys are not taken for a missing permission.
func (s *Service) pollLifecycle(ctx context.Context) {
	of := s.o.Quorum.Image().Archive()
	if of == nil || !s.lifecycle.isDue(of, s.now()) {
		return
	}
	a, isUsable := s.monitor.archive(of.ID)
	if !isUsable {
		return
	}
	rules, err := a.Store.(objects.RuleReader).Rules(ctx, of.ID)
	if isNew := s.lifecycle.record(of, s.now(), rules, err); isNew {
		s.o.Log.Error("a lifecycle rule of the store endangers the archive; remove the rule", "rule", rules.Hazard)
	}
}

// lifecycleWatch holds what this broker has last learned about the store's lifecycle rules. It is safe for
// concurrent use.
type lifecycleWatch struct {
	mu        sync.Mutex
	archive   string // the id of the archive for which the rules were read
	rules     objects.Rules
	recorded  string // the hazard that the metadata had when the last reading began
	hasFailed bool   // the last reading has failed
	next      time.Time
}

func (w *lifecycleWatch) isDue(of *meta.Archive, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return of.ID != w.archive || of.Hazard != w.recorded || !now.Before(w.next)
}

// readSoon makes the next reading due at once.
func (w *lifecycleWatch) readSoon() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.next = time.Time{}
}

// record stores the result of a reading, and reports whether the reading has found a new hazard. A failed reading
// never clears a known hazard.
func (w *lifecycleWatch) record(of *meta.Archive, now time.Time, rules objects.Rules, err error) (isNew bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if of.ID != w.archive {
		w.archive, w.rules = of.ID, objects.Rules{}
	}
	w.recorded, w.hasFailed = of.Hazard, err != nil
	pause := urgentRulesEvery
	switch cause := objects.CauseOf(err); {
	case err == nil:
		isNew = rules.Hazard != "" && rules.Hazard != w.rules.Hazard
		w.rules, pause = rules, rulesEvery
	case cause == objects.Denied:
		w.rules.Unversioned, pause = rules.Unversioned, refusedRulesEvery
	case cause == objects.Failed:
		w.rules.Unversioned = rules.Unversioned
	}
	if err != nil {
		w.rules.Unchecked = "the store's lifecycle rules were not checked: " + err.Error()
	}
	if of.Hazard != "" || w.rules.Hazard != "" || w.rules.Expiry != "" {
		pause = urgentRulesEvery
	}
	w.next = now.Add(pause)
	return isNew
}

// known returns the rules as last read. A hazard in the metadata holds until a reading that began after it was recorded
// has succeeded, so neither a restart nor a change of the controller clears it. `of` may be nil.
func (w *lifecycleWatch) known(of *meta.Archive) objects.Rules {
	if of == nil {
		return objects.Rules{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if of.ID != w.archive {
		return objects.Rules{Hazard: of.Hazard}
	}
	rules := w.rules
	if w.hasFailed || of.Hazard != w.recorded {
		rules.Hazard = cmp.Or(rules.Hazard, of.Hazard)
	}
	return rules
}
