// Package produce writes a single record or batch without retries, for the CLI and the console. It distinguishes a
// write that was definitely refused from one whose outcome is unknown.
package produce
