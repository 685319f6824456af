package worlds_test

import (
	"time"

	"holdfast/internal/cluster/rescue"
)

// replaceDisk gives a broker an empty disk. The fault ends only when the broker is fully in sync again, because the
// cluster could not survive the next fault before that.
func replaceDisk(w *world, b faultTarget) func() {
	b.broker.Kill(b.dice.Uint64())
	w.giveNewDisk(b.broker)
	return w.refill
}

func (w *world) refill() {
	w.setCalm(time.Now())
	w.main.awaitInSync()
}

// recoverFromOne destroys two of the three disks. The surviving broker was in sync, so `cluster recover` must keep
// every record.
func recoverFromOne(w *world, b faultTarget) func() {
	blackout(w, b)
	survivor := b.broker
	for _, lost := range w.main.others(survivor) {
		w.giveNewDisk(lost)
	}
	if err := foundAnew(w, survivor); err != nil {
		w.fail("the cluster cannot be recovered from %s: %v", survivor.Host, err)
	}
	survivor.Start()
	return w.refill
}

func foundAnew(w *world, survivor *broker) error {
	d, err := rescue.Open(rescue.Options{Env: survivor.Ground.Env, Dir: dataDir, Log: w.logOf(survivor.Host)})
	if err != nil {
		return err
	}
	defer d.Close()
	plan, err := d.Plan(nil, false)
	if err != nil {
		return err
	}
	w.note("the plan of the recovery: %+v", *plan)
	return d.Found(plan)
}
