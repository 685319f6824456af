package resend

import (
	"context"
	"slices"
)

// A mirror or a restore gives the dead letter topic a new id, so the claims in a copied ledger name another topic.
// So do the claims for a dead letter topic that was deleted and created again, whose new dead letters must be sent
// even if they equal earlier ones. This file tells the two cases apart, and says where that is not possible.

// copiedClaims holds the claims in the ledger that name a dead letter topic with another id than the current one.
type copiedClaims struct {
	// room is the number of further dead letters that may be tracked. Later claims are ignored, so that their dead
	// letters are at most reported as possibly sent.
	room    int
	open    map[int64]*claimSet
	batchOf map[fingerprint]*claimedBatch // batchOf maps a fingerprint to the latest batch that claimed it.
}

func (c *copiedClaims) add(l *claimSet) {
	if c.room <= 0 {
		return
	}
	if c.open == nil {
		c.open, c.batchOf = map[int64]*claimSet{}, map[fingerprint]*claimedBatch{}
	}
	c.open[l.at] = l
	for _, p := range l.Batches {
		p.claim, c.room = l, c.room-len(p.Offsets)
		for one := range slices.Chunk(p.Fingerprints, len(fingerprint{})) {
			c.batchOf[fingerprint(one)] = p
		}
	}
}

func (c *copiedClaims) applyOutcome(o *outcome) {
	if l := c.open[o.Claim]; l != nil {
		for i, p := range l.Batches {
			if slices.Contains(o.Sent, i) {
				p.state = sent
			}
		}
	}
}

// covering returns the batch that claimed a dead letter equal to l after l was written, or nil if there is none.
func (c *copiedClaims) covering(l *deadLetter) *claimedBatch {
	if p := c.batchOf[l.fingerprint]; p != nil && l.written <= p.claim.written {
		return p
	}
	return nil
}

// isSent reports whether the dead letter is known to be resent, in this cluster or before it was copied here.
func (r *run) isSent(ctx context.Context, l *deadLetter) bool {
	p := r.ledger.covering(l)
	return p != nil && p.state == sent || r.isSentElsewhere(ctx, l)
}

// isSentElsewhere reports whether a copied ledger proves that the dead letter was resent. The timestamps alone are
// no proof, because they come from two clocks. So the job's topic must have another id here, too: then the job cannot
// have failed again in this cluster. A topic that cannot be described proves nothing.
func (r *run) isSentElsewhere(ctx context.Context, l *deadLetter) bool {
	p := r.ledger.copied.covering(l)
	return p != nil && p.state == sent && r.isFromOtherTopic(ctx, l) && r.originOf(ctx, l.origin.topic).isKnown
}

// mayBeSentElsewhere reports whether a dead letter that is not known to be resent shows signs of having been copied
// here. Its ledger may not have been copied, or may lack the last entries.
func (r *run) mayBeSentElsewhere(ctx context.Context, l *deadLetter) bool {
	return r.ledger.copied.covering(l) != nil || r.isFromOtherTopic(ctx, l)
}

// isFromOtherTopic reports whether the dead letter names a topic id that the job's topic is not known to have here.
func (r *run) isFromOtherTopic(ctx context.Context, l *deadLetter) bool {
	return l.job.topicID != "" && l.job.topicID != r.originOf(ctx, l.origin.topic).id
}
