// Package verify runs `holdfast verify` during kills and power cuts, as a user would, and looks only at the
// command's exit status, output and result file. The command must report no loss for Holdfast. It must report the
// lost offsets for Apache Kafka, and for brokers with a planted fault (a deliberate bug). Each result is checked
// again with --check.
//
// The command cannot detect three of the planted faults. commit-early and commit-before-high-watermark
// lose committed group offsets, and the command commits no offsets.
// forget-reaped resurrects deleted keys, and the command writes no tombstones.
package verify
