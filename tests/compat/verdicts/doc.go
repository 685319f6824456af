// Package verdicts holds the schema registry's verdicts on compatibility against other people's checkers.
// Its tests need the build tag rig, Java and Maven.
package verdicts
