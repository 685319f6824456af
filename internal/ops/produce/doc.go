// Package produce writes a single record or batch without retries, for the CLI and the console. It distinguishes a
// write that was definitely refused from one whose outcome is unknown. It also maps keys to partitions as other
// clients do.
package produce
