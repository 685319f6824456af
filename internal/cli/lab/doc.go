// Package lab implements the commands `holdfast lab`, `lab run` and `lab list`, which inject faults into a
// simulated cluster. Package cli adds them to the root command, and package labserver runs the scenarios.
package lab
