package restoresvc

import (
	"context"
	"fmt"
	"math"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// damageWarningsMax is how many damaged objects get a warning of their own in a restore plan.
const damageWarningsMax = 10

// checkExpiry allows restoring from an expired restore point only if the planned topics still have all their
// objects. An expired point that could not be deleted has kept its objects. A point whose write reached the store
// only after its expiry has not.
func (p *restorePlanner) checkExpiry(ctx context.Context) error {
	has, err := p.point.Archive.HasExpired(ctx, p.point.ID)
	if err != nil || !has && !p.hasExpired() {
		return err
	}
	topics := p.point.ByID()
	for _, t := range p.topics {
		isThere, err := p.point.HasObjectsOf(ctx, topics[t.SourceID])
		if err != nil {
			return err
		}
		if !isThere {
			p.addObstacle("point %s has expired, and records of topic %s have left the store; choose a later point of `holdfast archive "+
				"list` with --point, if one has the topic", p.Point.Point, topics[t.SourceID].Name)
			return nil
		}
	}
	if may, err := p.mayBeDeleted(ctx); err != nil {
		return err
	} else if may {
		p.addObstacle("point %s has expired, and may be deleted at any moment; choose a later point of `holdfast archive list` with "+
			"--point. Or run `holdfast cluster config set deletion.paused=true`, run this command again, and delete that setting "+
			"as soon as the restore has begun", p.Point.Point)
		return nil
	}
	p.warn("point %s has expired and is no longer scrubbed, but the store still has it", p.Point.Point)
	return nil
}

// mayBeDeleted reports whether this cluster is free to delete the chosen restore point. A running restore stops
// further deletions, but not one that was sent to the store before the restore began.
func (p *restorePlanner) mayBeDeleted(ctx context.Context) (bool, error) {
	if !p.hasExpired() || p.resumed != nil || p.call.Choice.Store != "" ||
		controller.ExpiryBlocker(p.image, p.s.o.Broker.Settings()) != "" {
		return false, nil
	}
	// The points of earlier owners stay while one of them may have records that this cluster lacks.
	roll, err := p.point.Archive.Inventory(ctx)
	generation := p.image.Archive().Generation
	return p.point.ID.Generation == generation || len(roll.UnjudgedBefore(generation)) == 0, err
}

// warnOfDamage warns of recorded damage that may stop the restore. Damage does not block the plan, because the
// operator may just have put the object back.
func (p *restorePlanner) warnOfDamage() {
	// The damage records apply only to the cluster's own store. Another store may have an intact copy of the
	// archive.
	if p.call.Choice.Store != "" || !archivestore.ReadsBack(p.image, p.Archive) {
		return
	}
	planned, topics := map[kafka.TopicID]bool{}, p.point.ByID()
	for _, t := range p.topics {
		planned[t.SourceID] = true
	}
	count, outcome := 0, "may not"
	for f := range p.image.DamagedObjects() {
		part := topics[f.ID.TopicID].Partition(f.ID.Partition)
		isBelowStart := !f.IsManifest() && f.To <= part.From
		if !planned[f.ID.TopicID] || !f.MayBeListedBy(p.point.ID) || isBelowStart {
			continue
		}
		// A restore rebuilds a damaged manifest or page, and stops only if it finds no chunk for some offsets.
		if f.IsChunk() {
			outcome = "cannot"
		}
		if count++; count <= damageWarningsMax {
			p.warn("%s-%d %s a damaged object: %s", topics[f.ID.TopicID].Name, f.ID.Partition,
				stopsText(f.IsChunk() && f.IsListedBy(p.point.ID)), f.Text)
		}
	}
	if count > 0 {
		p.warn("with %s, the restore %s end by itself. %s", units.Plural(count, "damaged object"), outcome, p.verifiedPointHint())
	}
}

func stopsText(isSure bool) string {
	if isSure {
		return "will stop at"
	}
	return "may stop at"
}

// verifiedPointHint returns advice that names the newest verified restore point. It also names the newest verified
// point before the chosen one, because a later point may contain the mistake that the restore is meant to undo.
func (p *restorePlanner) verifiedPointHint() string {
	newest := p.verifiedBefore(math.MaxInt64)
	if newest == nil {
		return "No restore point is verified; `holdfast archive verify --point POINT` tries one"
	}
	text := "The newest verified restore point is " + pointText(newest)
	if earlier := p.verifiedBefore(p.point.ID.Number); earlier != nil && earlier != newest &&
		earlier.ID.Generation == p.point.ID.Generation {
		text += ", and the newest before this one is " + pointText(earlier)
	}
	return text + "; choose with --point, if it has the topics. The next point will have what the cluster still has"
}

func (p *restorePlanner) verifiedBefore(number int64) *meta.Point {
	verification := p.image.Verification()
	for x := p.image.PointBefore(number); x != nil; x = p.image.PointBefore(x.ID.Number) {
		if x.Lacking == 0 && verification.IsVerified(x) {
			return x
		}
	}
	return nil
}

func pointText(x *meta.Point) string { return fmt.Sprintf("%s of %s", x.ID, timeText(x.Began)) }

func timeText(at kafka.Timestamp) string { return time.UnixMilli(int64(at)).UTC().Format(time.RFC3339) }
