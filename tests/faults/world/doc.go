// Package world runs the seeded world of package sim as the product's own command
// runs it, with counts that fill minutes: clusters in memory, features and faults drawn from
// seeds, nothing acknowledged lost. It also plants a fault, in the full run each that there is,
// and demands that the checkers find it.
package world
