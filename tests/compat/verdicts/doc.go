// Package verdicts compares the schema registry's compatibility results with those of third-party checkers. The
// tests need the build tag rig, Java and Maven.
package verdicts
