// Package commands tests that the CLI parser accepts every command and flag that README.md and docs/ mention. No
// command is executed.
package commands
