package healthcheck

import "slices"

// Arriving returns the replicas that a reassignment adds as replacements for others. They do not make the partition
// under-replicated while they catch up (KIP-352). It returns nil if the replication factor is being raised, because
// the additional replicas are then required.
func Arriving[ID ~int32](adding, removing []ID) []ID {
	if len(adding) > len(removing) {
		return nil
	}
	return adding
}

// IsUnderReplicated reports whether any replica is out of sync, ignoring the replicas in `arriving`, which a
// reassignment adds as replacements.
func IsUnderReplicated[ID ~int32](replicas, inSync, arriving []ID) bool {
	return len(inSync) < len(replicas) &&
		slices.ContainsFunc(replicas, func(id ID) bool { return !slices.Contains(inSync, id) && !slices.Contains(arriving, id) })
}
