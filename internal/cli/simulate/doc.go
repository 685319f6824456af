// Package simulate implements `holdfast sim`, which runs the seeded simulations of package sim. Package cli adds it
// to the root command.
package simulate
