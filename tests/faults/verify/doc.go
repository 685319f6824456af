// Package verify runs the command `holdfast verify` beside kills and power cuts, as a user would, and looks only at
// its status, its output and its file. It demands no loss from Holdfast, and the offsets of what brokers with a planted
// fault and Apache Kafka lose. Each verdict is repeated with --check.
//
// Five planted faults of the rigs are out of the command's sight. commit-early, commit-before-high-watermark,
// clean-moves-nothing and clean-raises-early lose offsets of groups, and it commits none. forget-reaped brings deleted
// keys back, and it writes no tombstones.
package verify
