//go:build race

package invariant

const hasRaceDetector = true
