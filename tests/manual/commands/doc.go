// Package commands tests that the parser knows every command and flag that README.md and docs/ name. No command is run.
package commands
