// Package commands tests that the CLI parser accepts every command and flag that README.md and docs/ mention. No
// command is executed. It also tests that the operating guides say which commands need a login.
package commands
