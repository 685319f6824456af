// Package diagnose implements `holdfast doctor`, which reports the failures that would lose records or stop writes,
// and `holdfast doctor connect`. Package cli adds them to the root command. Package doctor collects the facts, and
// package risk assesses them.
package diagnose
