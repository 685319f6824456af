// Package logcheck verifies the files of a log directory while no broker has the log open. It implements `holdfast
// log check`.
//
// The package repairs nothing and does not read the journal. It does not import package log, so that a bug in log
// recovery cannot also hide itself from the check.
package logcheck
