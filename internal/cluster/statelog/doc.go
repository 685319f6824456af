// Package statelog turns changes of the metadata into lines for the broker's log. It does no I/O.
//
// A change of a broker's state gets one line. Changes of ISRs and leaders are summed by broker and reason, so that a
// failover of thousands of partitions takes a few lines. Only a change that nobody has planned is a warning.
//
// Package lifecycle logs fencing and demotion, because it has the evidence for them.
package statelog
