// Package lint holds the house rules as tests: which package may import which,
// what pure packages may not touch, which calls have a replacement, how long
// things may be. It ships nothing.
//
// It parses the files in-process and walks directories with os.ReadDir. It never
// runs another program: what a child process reads is no input of the test
// cache, and go test would answer "ok (cached)" after a violation was added.
//
// # Invariants
//
//  1. Every rule has a planted source that it must find (selftest_test.go); a
//     rule that cannot fail is not a rule.
//  2. exemptions.txt and counts.txt only shrink: an entry that nothing needs fails the test.
//  3. A path in layers.txt, or a name in a rule, that no package has is a finding.
//
// # File map
//
//	layers.txt         the order of folders, forbidden imports, pure packages, and who may use which module
//	exemptions.txt     findings that are let through, each with its reason
//	counts.txt         large types and old sleeps, with numbers that only shrink
//	lint_test.go       runs every rule over the repository
//	tree_test.go       the parsed repository
//	layers_test.go     imports
//	purity_test.go     pure packages
//	calls_test.go      banned calls and imports, each with its replacement
//	commands_test.go   command lines in messages are quoted
//	lossy_test.go      a command that can lose records is suggested only where lossy.txt allows it
//	lossy.txt          those places, each with the state in which the command is suggested
//	removals_test.go   records are removed with a permit
//	planted_test.go    planted faults stay out of the released program
//	budgets_test.go    lengths, parameters, placement of goroutines
//	counts_test.go     those numbers
//	sleep_test.go      tests on the real clock wait for a condition
//	docs_test.go       comments, names, links and formats
//	map_test.go        the pages about the code name only files that exist
//	packages_test.go   writes the list of packages from their comments
//	filemap_test.go    maps like this one
//	uses_test.go       functions that nothing calls
//	named_test.go      tests that documents name, and those that guard docs/internals/rules.md
//	deviations_test.go differences from Apache Kafka, listed at the code
//	health_test.go     docs/reference/findings.md has what cluster health says
//	selftest_test.go   the planted sources
package lint
