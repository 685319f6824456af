// Package slowbroker decides, on the active controller, which broker is demoted for being slow or unreachable, and
// when the demotion ends. A demoted broker leads partitions and stays in ISRs only where it is needed. Package
// lifecycle passes in the reports from heartbeats and submits the resulting commands.
//
// The package does not shrink any ISR. Partition leaders do that, and only if enough other replicas remain (package
// isr). A wrong decision therefore costs speed or redundancy, but never a record.
//
// # Invariants
//
//  1. A broker counts as slow only if at least two other brokers are ten times as fast. If all brokers are slow, a
//     demotion would reduce redundancy for no gain.
//  2. A broker with high disk throughput counts as busy, not slow. After a demotion it would have to write just as
//     much, and would never catch up.
//  3. A new controller starts without evidence, both for demoting a broker and for ending a demotion.
package slowbroker
