// Package simulate is holdfast sim: it runs the seeded worlds of package sim.
package simulate
