// Package labcluster runs three brokers, a producer (the writer) and a consumer (the reader) in one process, and
// injects faults into them. Package labserver drives it for `holdfast lab`.
//
// The brokers run the code of `holdfast server`, with default settings except for Options.Brokers. Their machines
// are simulated: disks and network are in memory, and time advances only in Tick. The package therefore opens no
// file or socket, and a busy host slows all brokers and clients equally.
//
// # Invariants
//
//   - Only one goroutine calls the methods of a Cluster. Only Close blocks.
//   - The producer sends a record only after the previous one is acknowledged, and drops a record only after
//     DropPending.
//   - Records are counted by what the clients observe. A record is lost if it was acknowledged and the consumer,
//     having started at the beginning of the log, finds a later record in its place.
//   - A broker process that has ended can reach neither the disk nor the network of its successor.
//
// # File map
//
//	cluster.go   starting, advancing and closing the cluster
//	action.go    faults and repairs that can be applied
//	snapshot.go  the observable state of the cluster
//	machine.go   a broker's machine and process
//	gate.go      blocking the network of a frozen process
//	disk.go      slow and hanging disks
//	network.go   cut links and lost packets
//	output.go    the brokers' last log lines
//	client.go    a minimal Kafka client, used by all clients
//	writer.go    the producer
//	reader.go    the consumer without a group
//	member.go    the consumer that commits offsets
//	tally.go     what the clients have observed
//	drops.go     the brokers' evidence that the producer dropped records
package labcluster
