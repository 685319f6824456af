package auth

import (
	"errors"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// TestFounding_KeepsLostBrokersOut: brokers of different foundings of one cluster never
// come together, whoever connects, and it is the one that was left behind that is told not
// to start. A broker without a cluster may ask anybody.
func TestFounding_KeepsLostBrokersOut(t *testing.T) {
	one, other := kafka.Founding(0).Next(1), kafka.Founding(0).Next(2)
	two := one.Next(3)
	none := kafka.ClusterID{}
	for _, test := range []struct {
		name       string
		own, their Identity
		code       kafka.ErrorCode // that the one who connects gets; 0: they come together
	}{
		{"never founded anew", Identity{1, cluster, 0}, Identity{2, cluster, 0}, 0},
		{"both of the same founding", Identity{1, cluster, one}, Identity{2, cluster, one}, 0},
		{"left behind, connects", Identity{1, cluster, 0}, Identity{2, cluster, one}, kafka.ErrInconsistentClusterID},
		{"left behind, is connected to", Identity{1, cluster, one}, Identity{2, cluster, 0}, ErrLeftBehind},
		{"left behind twice", Identity{1, cluster, one}, Identity{2, cluster, two}, kafka.ErrInconsistentClusterID},
		{"founded anew from two directories", Identity{1, cluster, one}, Identity{2, cluster, other}, kafka.ErrInconsistentClusterID},
		{"new, connects", Identity{1, none, 0}, Identity{2, cluster, one}, 0},
		{"new, is connected to", Identity{1, cluster, one}, Identity{2, none, 0}, 0},
	} {
		// Either side finds it out alone: an older version does not look.
		for _, blind := range []role{0, roleInitiator, roleResponder} {
			err := meet(test.own, test.their, blind)
			got, _ := errors.AsType[*RefusedError](err)
			switch {
			case test.code == 0 && err != nil:
				t.Errorf("%s: %v", test.name, err)
			case test.code != 0 && (got == nil || got.Code != test.code):
				t.Errorf("%s, blind side %d: %v, want %v", test.name, blind, err, test.code)
			}
		}
	}
}

// meet is a whole handshake. The blind side says nothing of a founding, sees none, and
// signs as if there was none, as versions do that know of none.
func meet(own, their Identity, blind role) error {
	seen := func(id Identity, by role) Identity {
		if blind != 0 && (by == blind || blind == roleInitiator && id == own || blind == roleResponder && id == their) {
			id.Founding = 0
		}
		return id
	}
	if blind == roleInitiator && own.Founding != 0 || blind == roleResponder && their.Founding != 0 {
		blind = 0 // such a version does not open the directory
	}
	hello := Hello{Identity: seen(own, roleInitiator), Nonce: nonceOf(1)}
	i := Start(secret, hello, kafka.NoBroker)
	hello.Identity = seen(own, roleResponder)
	challenge := Challenge{Identity: seen(their, roleResponder), Listener: "L", Nonce: nonceOf(2)}
	r, err := Answer(secret, challenge, hello)
	if err != nil {
		return err
	}
	challenge.Identity = seen(their, roleInitiator)
	proof, err := i.Challenged(challenge)
	if err != nil {
		return err
	}
	_, proof, err = r.Proved(proof)
	if err != nil {
		return err
	}
	_, err = i.Proved(proof)
	return err
}

// TestFounding_IsSigned: a founding that is no longer the first one is part of the proof,
// and where there is none the proof has the bytes that older versions expect.
func TestFounding_IsSigned(t *testing.T) {
	t1 := transcript{initiator: Identity{1, cluster, 0}, responder: Identity{2, cluster, 0}, listener: "L"}
	t2 := t1
	t2.initiator.Founding, t2.responder.Founding = kafka.Founding(0).Next(1), kafka.Founding(0).Next(1)
	t3 := t1
	t3.initiator.Founding, t3.responder.Founding = kafka.Founding(0).Next(2), kafka.Founding(0).Next(2)
	proofs := map[Proof]bool{t1.prove(secret, roleInitiator): true, t2.prove(secret, roleInitiator): true, t3.prove(secret, roleInitiator): true}
	if len(proofs) != 3 {
		t.Errorf("%d proofs for three foundings", len(proofs))
	}
	if b := t1.bytes(roleInitiator); string(b[:len(context)]) != context || len(b) != len(context)+4+2*32+2*20+4+1 {
		t.Errorf("%d bytes are signed, which older versions do not know", len(b))
	}
}
