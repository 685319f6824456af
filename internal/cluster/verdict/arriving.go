package verdict

import "slices"

// Arriving are the replicas that a reassignment adds in the place of others. The partition lacks nothing while they copy (KIP-352).
// There are none where the replication factor is being raised: then the new copies are wanted.
func Arriving[ID ~int32](adding, removing []ID) []ID {
	if len(adding) > len(removing) {
		return nil
	}
	return adding
}

// IsUnderReplicated reports whether a replica is not in sync, other than those that are Arriving.
func IsUnderReplicated[ID ~int32](replicas, inSync, arriving []ID) bool {
	return len(inSync) < len(replicas) &&
		slices.ContainsFunc(replicas, func(id ID) bool { return !slices.Contains(inSync, id) && !slices.Contains(arriving, id) })
}
