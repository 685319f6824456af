package quorum

import (
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
)

// elect has a candidate and a voter talk to each other, and to nobody else, until the
// candidate leads. What others recall of them is not heard.
func (c *cluster) elect(candidate, voter *seat) error {
	candidate.core.memory.proven, voter.core.memory.proven = true, true
	for range 5 {
		c.wire = nil
		if err := c.act(candidate, func() error { return candidate.core.node.Campaign() }); err != nil {
			return err
		}
		for len(c.wire) > 0 && !candidate.core.leading {
			m := c.wire[0]
			c.wire = c.wire[1:]
			to := c.members[m.To-1]
			if to != candidate && to != voter {
				continue
			}
			x, err := decodeMail(m.Bytes)
			if err != nil {
				return err
			}
			if err := c.act(to, func() error { to.core.take(x); return nil }); err != nil {
				return err
			}
		}
		if candidate.core.leading {
			return nil
		}
	}
	return nil
}

// A member votes and loses its power. A vote that is kept behind the last entry of the
// log goes with the log's tail: the member votes again in the same term, and two lead
// in it. In a file of its own, which no cut of the log touches, the vote stays.
func TestVote_IsNotKeptInTheLog(t *testing.T) {
	story := func(inLog bool) error {
		c := newCluster(t, 1, nil)
		first, second, voter := c.members[0], c.members[1], c.members[2]
		name := path.Join("data", StateDirectory, voteName)
		atLastEntry, err := vfs.ReadFile(voter.g.Disk, name, voteFileSize)
		must(t, err)
		end := voter.core.store.last()
		must(t, c.elect(first, voter))
		if !first.core.leading || voter.core.store.last() != end {
			t.Fatalf("leads %v; the voter's log ends at %d, was %d", first.core.leading, voter.core.store.last(), end)
		}
		disk := voter.g.Disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})
		if inLog {
			must(t, disk.Corrupt(name, 0, slices.Clone(atLastEntry)))
		}
		c.ground(voter, disk, 9)
		must(t, c.start(voter))
		err = c.elect(second, voter)
		if err == nil && !second.core.leading {
			t.Error("the second candidate never leads: nothing was shown")
		}
		return err
	}
	if err := story(false); err != nil {
		t.Error(err)
	}
	began := time.Now()
	if err := story(true); err == nil || !strings.Contains(err.Error(), "lead in term") {
		t.Errorf("the mutant was not caught: %v", err)
	} else {
		t.Logf("mutant, refuted in one world, %s: %v", time.Since(began).Round(10*time.Microsecond), err)
	}
}
