// Package logcheck verifies the directory of a log while no broker has it open. It is the work
// behind `holdfast log check`.
//
// What it is not: it repairs nothing and does not read the journal. It does not import package log,
// so that a fault of recovery cannot hide itself here.
package logcheck
