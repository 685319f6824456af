package cli_test

import (
	"strings"
	"testing"
)

// startGrown returns sites where the group g has committed in t-0 at the source, and t-1 was added afterwards. The
// records of t-1 begin at offset 3. No mirror exists yet.
func startGrown(t *testing.T) sites {
	t.Helper()
	s := startSites(t, 1)
	s.old.run("topic create t -p 1").want(t, 0)
	s.old.produce("t", numbered(0, 5)).want(t, 0)
	s.old.run("consume t -g g -o start -n 5").want(t, 0)
	s.old.run("topic add-partitions t -n 1").want(t, 0)
	s.old.produce("t -p 1", numbered(0, 10)).want(t, 0)
	s.old.run("topic trim t -p 1 -o 3 -y").want(t, 0)
	return s
}

// wantGrownPartition checks that g gets the records of t-1, although it starts at the end where it has no offset.
func wantGrownPartition(p cliCluster) {
	p.t.Helper()
	p.run("group seek g --topic t -p 1 --to end --dry-run -O json").want(p.t, 0, `"from": 3`)
	if p.t.Failed() {
		return // The consumer would wait forever.
	}
	p.run(`consume t -g g -o end -n 7 -f %v\n`).want(p.t, 0, numbered(3, 10))
}

func TestMirror_AGroupBeginsAtTheStartOfAPartitionWithoutItsOffset(t *testing.T) {
	t.Parallel()
	const said = "reads the partition from its start here"
	for name, steps := range map[string][]string{
		"promote":    {"create old --topics t -y", "promote old --idle 0s -y"},
		"move-group": {"create old --topics t -y", "move-group g --link old -y"},
		"standby":    {"standby old --topics t -y", "promote old --idle 0s -y"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startGrown(t)
			s.new.mirror(steps[0]).want(t, 0)
			s.new.mirror(steps[1]).want(t, 0, "t-1", said)
			wantGrownPartition(s.new)
		})
	}
	t.Run("failover", func(t *testing.T) {
		t.Parallel()
		s := startGrown(t)
		s.new.mirror("standby old --topics t -y").want(t, 0)
		s.new.mirror("promote old --idle 0s --dry-run").want(t, 0) // waits for a sync round
		s.new.mirror("promote old --force -y").want(t, 0, "t-1", said)
		wantGrownPartition(s.new)
	})
}

func TestMirror_AGroupMovesBackToTheStartOfAPartitionWithoutItsOffset(t *testing.T) {
	t.Parallel()
	s := startGrown(t)
	s.new.mirror("create old --topics t -y").want(t, 0)
	s.new.mirror("promote old --idle 0s -y").want(t, 0)
	s.new.run("group seek late --topic t -p 0 --to end -y").want(t, 0)
	s.new.mirror("move-back old --topics t -y --source-brokers "+s.old.Addresses[0]).want(t, 0, "group late has no offset here for t-1")
	s.old.run("group seek late --topic t -p 1 --to end --dry-run -O json").want(t, 0, `"from": 3`)
}

func TestMirror_AGroupOfAMirrorBeginsAtTheStartOfAPartitionWithoutItsOffset(t *testing.T) {
	t.Parallel()
	for name, step := range map[string]string{"forced promotion": "promote old --force -y", "new copy": "create old --topics t -y"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startGrown(t)
			s.new.mirror("create old --topics t -y").want(t, 0)
			s.new.mirror("promote old --idle 0s --dry-run").want(t, 0) // waits for the copy
			s.new.Await("the mirror follows the log start", func() bool {
				return strings.Contains(s.new.run("group seek other --topic t -p 1 --to start --dry-run -O json").out, `"to": 3`)
			})
			s.new.run("group seek g --topic t -p 0 --to 5 -y").want(t, 0)
			if name == "new copy" {
				s.new.run("topic delete t -y").want(t, 0)
			}
			s.new.mirror(step).want(t, 0, "t-1", "reads the partition from its start here")
			s.new.mirror("promote old --idle 0s --dry-run").want(t, 0)
			wantGrownPartition(s.new)
		})
	}
}

func TestMirror_AStandbyKeepsAnOffsetThatTheSourceHasLost(t *testing.T) {
	t.Parallel()
	s := startGrown(t)
	s.new.mirror("standby old --topics t -y").want(t, 0)
	s.old.run("group seek g --topic t -p 1 --to 8 -y").want(t, 0)
	s.new.mirror("promote old --idle 0s --dry-run").want(t, 0) // waits for a sync round
	s.old.run("group delete g -y").want(t, 0)
	s.old.run("group seek g --topic t -p 0 --to 5 -y").want(t, 0)
	s.new.mirror("promote old --idle 0s -y").want(t, 0, "t-1", "or from an offset that was copied earlier")
	s.new.run("group seek g --topic t -p 1 --to end --dry-run -O json").want(t, 0, `"from": 8`)
}

func TestMirror_AGroupIsMigratedToTheStartOfATrimmedTopic(t *testing.T) {
	t.Parallel()
	s := startGrown(t)
	s.new.mirror("create old --topics t -y").want(t, 0)
	s.new.mirror("promote old --idle 0s -y").want(t, 0)
	s.old.run("group seek late --topic t -p 1 --to 4 -y").want(t, 0)
	s.new.run("topic trim t -p 1 -o 6 -y").want(t, 0)
	s.new.mirror("move-group late --link old -y").want(t, 0, "offset 4 is raised to 6")
	s.new.run("group seek late --topic t -p 1 --to end --dry-run -O json").want(t, 0, `"from": 6`)
}
