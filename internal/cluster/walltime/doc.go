// Package walltime provides the cluster time, by which the age of records and committed offsets is measured. The
// cluster time is the median of the brokers' wall clocks. Package lifecycle sends each broker's clock reading to
// the controller in heartbeats, and the responses carry the median back.
//
// There are two medians: the expiry time decides how old data is, and the stamp time is stored with newly written
// data. Sessions, leases and elections use neither; they use monotonic clocks.
//
// # Invariants
//
//  1. A minority of wrong clocks has no effect. If exactly half of the clocks are wrong in the same direction,
//     records are kept longer: the earlier middle value is the expiry time, and the later one is the stamp time.
//  2. There is no median until readings have arrived from every live broker, and from at least as many brokers as
//     make a majority of the voters. The first broker to come up after a power cut therefore does not decide alone.
//  3. The expiry time is based on the time that clock.Calendar trusts, so a forward jump of all clocks is ignored
//     for a day. The stamp time is based on what the clocks show, so data written during that day is not old when
//     the day ends.
//  4. If a clock is set back, even while its broker is down, the broker stamps data with the time that the cluster
//     had reached, for a day. If a broker starts with a clock more than an hour past that time, it uses that time
//     for expiry, for an hour.
package walltime
