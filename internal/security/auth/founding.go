package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// ErrLeftBehind is the code of a refusal because the other side belongs to the cluster as
// it was before it was founded anew. It says nothing against this side.
const ErrLeftBehind = kafka.ErrBrokerIDNotRegistered

// checkFounding refuses a connection between brokers of one cluster that belong to
// different foundings of it. The initiator gets the refusal, whoever of the two finds it
// out. Where it was left behind, the code is that of a foreign cluster, which every version
// takes as a reason not to start.
func checkFounding(initiator, responder Identity) error {
	ours, theirs := initiator.Founding, responder.Founding
	switch {
	case initiator.Cluster.IsZero() || responder.Cluster.IsZero() || ours == theirs:
		return nil
	case ours.Number() < theirs.Number():
		return &RefusedError{Code: kafka.ErrInconsistentClusterID, Founding: theirs, Reason: fmt.Sprintf("cluster %s was recovered without the data directory of broker %d. "+
			"\"holdfast cluster recover --join %s\" brings it back with its records; with an empty directory it joins as a new broker",
			responder.Cluster, initiator.Broker, theirs)}
	case ours.Number() > theirs.Number():
		return refuse(ErrLeftBehind, "broker %d belongs to cluster %s as it was before its recovery (%s)", responder.Broker, responder.Cluster, ours)
	}
	return refuse(kafka.ErrInconsistentClusterID, "cluster %s was recovered twice: broker %d belongs to founding %s, and broker %d to %s. "+
		"Keep one, stop the brokers of the other, and add them with \"holdfast cluster recover --join\"",
		responder.Cluster, initiator.Broker, ours, responder.Broker, theirs)
}

// Notice is what a broker adds to its answer to a Hello with that nonce, so that who was
// left behind believes it: a broker stops for it, and anybody may sit at an address.
func (s Secret) Notice(to Nonce, cluster kafka.ClusterID, founding kafka.Founding) []byte {
	if s.IsZero() || founding == 0 {
		return nil
	}
	mac := hmac.New(sha256.New, s.key)
	mac.Write([]byte("holdfast founding, version 1\x00"))
	mac.Write(to[:])
	mac.Write(cluster[:])
	mac.Write(binary.BigEndian.AppendUint64(nil, uint64(founding)))
	return mac.Sum(nil)
}

// Noticed reports whether a notice is that of a holder of the secret.
func (s Secret) Noticed(notice []byte, to Nonce, cluster kafka.ClusterID, founding kafka.Founding) bool {
	for _, one := range s.Accepted() {
		if want := one.Notice(to, cluster, founding); want != nil && hmac.Equal(want, notice) { // in constant time
			return true
		}
	}
	return false
}
