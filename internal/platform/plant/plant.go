// Package plant keeps the branches of planted faults out of the program that is released.
//
// A planted fault breaks a rule on purpose, to show that a test notices. Its branch asks Plants of a struct that
// embeds None:
//
//	if d.o.Plants(mutantAckFirst) {
//
// The answer is a constant no, so the compiler drops the branch. A test file of the package, or a file with the build
// tag "faults", gives the struct a Plants of its own, which hides that of None. So `go build` needs no tag to be safe,
// and `go test` needs none to have the faults.
//
// Only the faults of `holdfast sim --planted` stay in the program. tools/lint holds every other one to this.
package plant

// None plants no fault. F is what names one.
type None[F any] struct{}

// Plants reports whether a fault is planted: never.
func (None[F]) Plants(F) bool { return false }
