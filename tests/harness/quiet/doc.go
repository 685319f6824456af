// Package quiet checks that Holdfast raises no alarm about healthy applications. A test makes one call after it has
// started its brokers:
//
//	watch := quiet.Watch(t, places)
//	defer watch.End()
//
// The watcher runs `cluster health`, `doctor`, `group describe` and `producer list --errors` every ten seconds, and
// once more at the end. It then fails the test with each distinct alarm, its first time and its text. An alarm is:
//
//   - any finding of health,
//   - any finding or advice of the doctor, except those about where the brokers and replicas are,
//   - missed records of a group, and any cause of its lag that does not merely describe its state,
//   - any producer error,
//   - a command that fails, or whose answer is incomplete or has an unknown form.
//
// Codes and causes that this package does not know are alarms. A test names the alarms that are true in an
// [Allowance], and stops brokers inside [Watcher.Outage]. The test's log lists what was allowed.
package quiet
