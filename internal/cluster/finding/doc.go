// Package finding declares everything that health, the doctor and the status commands can report, each with a stable
// code, a severity, a meaning and a remedy. The files table_*.go hold the declarations. The reference page, the codes
// in JSON and the metrics of findings come from them.
//
// The package does no I/O, and decides nothing: packages diagnosis, healthcheck and risk evaluate the facts.
//
// # Invariants
//
//  1. The Code, Check and Cause of a kind never change, because scripts and other versions of Holdfast read them.
//  2. A broker's finding keeps its severity and text even if this version does not know its kind.
package finding
