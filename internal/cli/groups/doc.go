// Package groups implements the `holdfast group` commands for consumer groups and share groups: list, describe,
// seek, delete, offset-delete, config, accept and resend. The root command adds them through Commands.
//
// This package parses flags, asks for confirmation and formats the output. The packages lag, plan and resend
// collect the data.
package groups
