// Package walltime is the time that the age of records and offsets is measured by: the median of
// the brokers' clocks. Each heartbeat tells the controller what a clock says, and its answer
// carries the median back.
//
// What it is not: no session, lease or election depends on it. Those go by monotonic clocks.
//
// # Invariants
//
//  1. A minority of wrong clocks changes nothing. With as many wrong ones as right ones, on one
//     side, records stay longer: the earlier middle value judges, and the later one stamps.
//  2. There is no median before every live broker was heard, and as many brokers as make a
//     majority of the voters: the first that comes up after a power cut does not decide alone.
//  3. What judges is what clock.Calendar believes, so a leap of all clocks has its day of grace.
//     What stamps is what the clocks show, so what is written on that day is not old after it.
//  4. A clock that was set back, also while its broker was down, stamps by the time that the cluster had reached, for a day.
//     One that starts over an hour later than that judges by it, for an hour.
package walltime
