// Package resend sends the dead letters of a share group back to their topics, as new jobs.
//
// What has been sent is noted in a ledger, which is a topic beside the dead letter topic. A run claims a lot of letters
// there, under a new producer id. It sends one parcel, which is one batch, to each partition, and notes the outcomes.
// Whoever needs a letter of a parcel without an outcome sends the same batch under the same producer id. The broker stores
// it once, so no run waits for another, or has to know whether it lives.
//
// # Invariants
//
//  1. A parcel is noted as sent only after a leader has acknowledged a batch with exactly its letters.
//  2. A claim counts only if its writer had read every earlier claim that counts.
//  3. A letter counts as sent only if a letter with the same origin and content was sent, by a run that began after both
//     were written to this very topic. In doubt, a letter goes again.
//  4. A run holds one fetch, one unpacked batch and one lot, twice while it finishes another run's parcel, and at most
//     Limits.Letters fingerprints.
package resend
