// Package logcheck verifies the directory of a log while no broker has it open. It is the work
// behind `holdfast log check`.
//
// What it is not: it repairs nothing and does not read the journal. It does not import package log,
// so that a fault of recovery cannot hide itself here.
//
// # File map
//
//	check.go    Check, and the files of the log as a whole
//	segment.go  one segment, and the files beside it
//	transactions.go  the transaction index of a segment
//	receipt.go  the receipt of the last round of compaction, counted again
//	finding.go  what is reported
package logcheck
