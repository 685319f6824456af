// Package labserver implements `holdfast lab`: a web page that shows a simulated three-broker cluster (package
// labcluster) and lets the user inject faults, and scripted scenarios that inject faults step by step.
//
// # Invariants
//
//   - Every statement about a record is derived from a snapshot of the cluster. A scenario knows only its expected
//     outcome.
//   - Simulated time stands still between two steps of a scenario, and a step ends when a condition holds, not
//     after a fixed time.
//   - Only the runner's goroutine accesses the cluster. HTTP handlers send commands to that goroutine.
package labserver
