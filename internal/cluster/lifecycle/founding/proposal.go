package founding

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Voter is a broker that takes part in the founding, with the directory that it votes from
// if it has a vote.
type Voter struct {
	Broker    kafka.BrokerID
	Directory kafka.DirectoryID
}

// Proposal is a cluster that somebody wants to found. The zero value is none.
type Proposal struct {
	ClusterID kafka.ClusterID
	Proposer  kafka.BrokerID
	// Voters are 1, 3 or 5, in the order of broker ids.
	Voters []Voter
	// Brokers are those that will hold partitions, with a vote and without, in the order of
	// broker ids. The cluster counts on them from the beginning. None: an older version
	// stored the proposal, or nobody else takes part.
	Brokers []Voter
	// Level is the metadata feature level that the cluster begins with, which all founders
	// know. 0: one of them does not say what it knows.
	Level uint16
}

// IsZero reports whether there is no proposal.
func (p Proposal) IsZero() bool { return p.ClusterID.IsZero() }

// Equal reports whether two proposals are the same in every part.
func (p Proposal) Equal(q Proposal) bool {
	return p.ClusterID == q.ClusterID && p.Proposer == q.Proposer && p.Level == q.Level && slices.Equal(p.Voters, q.Voters) &&
		slices.Equal(p.Brokers, q.Brokers)
}

// Names reports whether the directory has a vote in the proposal.
func (p Proposal) Names(directory kafka.DirectoryID) bool {
	return slices.ContainsFunc(p.Voters, func(v Voter) bool { return v.Directory == directory })
}

// Validate refuses what no broker of this program would propose.
func (p Proposal) Validate() error {
	if p.ClusterID.IsZero() || p.Proposer < 0 {
		return errors.New("a proposal without a cluster id or a proposer")
	}
	if n := len(p.Voters); n%2 == 0 || n > VotersMax {
		return fmt.Errorf("a proposal with %d voters; it has 1, 3 or 5", n)
	}
	if len(p.Brokers) > AddressesMax {
		return fmt.Errorf("a proposal with %d brokers; it has at most %d", len(p.Brokers), AddressesMax)
	}
	return errors.Join(validate(p.Voters), validate(p.Brokers))
}

func validate(list []Voter) error {
	for i, v := range list {
		if v.Broker < 0 || v.Directory.IsZero() {
			return fmt.Errorf("a proposal with broker %d in directory %s", v.Broker, v.Directory)
		}
		if i > 0 && list[i-1].Broker >= v.Broker {
			return errors.New("a proposal whose brokers are not in the order of their ids")
		}
		if slices.ContainsFunc(list[:i], func(w Voter) bool { return w.Directory == v.Directory }) {
			return fmt.Errorf("a proposal that names directory %s twice", v.Directory)
		}
	}
	return nil
}

// String is the text that ParseProposal reads: CLUSTER PROPOSER ID@DIRECTORY,... and once
// more such a list, of the brokers, where there are any. "; level=4" is behind it until the
// cluster is founded.
func (p Proposal) String() string {
	if p.IsZero() {
		return ""
	}
	text := fmt.Sprintf("%s %d %s", p.ClusterID, p.Proposer, listText(p.Voters))
	if len(p.Brokers) > 0 {
		text += " " + listText(p.Brokers)
	}
	if p.Level > 0 {
		text += fmt.Sprintf("%s%d", levelMark, p.Level)
	}
	return text
}

func listText(list []Voter) string {
	items := make([]string, 0, len(list))
	for _, v := range list {
		items = append(items, fmt.Sprintf("%d@%s", v.Broker, v.Directory))
	}
	return strings.Join(items, ",")
}

// levelMark is what the level stands behind. A program that does not know it refuses the
// proposal.
const levelMark = "; level="

// proposalTextMax bounds the text of a proposal in bytes.
const proposalTextMax = 8 << 10

// ParseProposal reads what String wrote; the empty text is no proposal.
func ParseProposal(text string) (Proposal, error) {
	if text == "" {
		return Proposal{}, nil
	}
	short, level, levelled := strings.Cut(text, levelMark)
	fields := strings.Split(short, " ")
	if len(text) > proposalTextMax || len(fields) != 3 && len(fields) != 4 {
		return Proposal{}, errors.New("damaged proposal")
	}
	cluster, err := kafka.ParseUUID(fields[0])
	if err != nil {
		return Proposal{}, fmt.Errorf("cluster id of a proposal: %w", err)
	}
	proposer, err := strconv.ParseInt(fields[1], 10, 32)
	if err != nil {
		return Proposal{}, fmt.Errorf("proposer of a proposal: %w", err)
	}
	p := Proposal{ClusterID: kafka.ClusterID(cluster), Proposer: kafka.BrokerID(proposer)}
	if p.Voters, err = parseList(fields[2]); err == nil && len(fields) == 4 {
		p.Brokers, err = parseList(fields[3])
	}
	if err != nil {
		return Proposal{}, fmt.Errorf("broker of a proposal: %w", err)
	}
	if levelled {
		n, err := strconv.ParseUint(level, 10, 15)
		if err != nil || n == 0 {
			return Proposal{}, errors.New("damaged feature level of a proposal")
		}
		p.Level = uint16(n)
	}
	return p, p.Validate()
}

func parseList(text string) (list []Voter, err error) {
	for _, item := range strings.Split(text, ",") {
		id, directory, _ := strings.Cut(item, "@")
		broker, err := strconv.ParseInt(id, 10, 32)
		if err != nil {
			return nil, err
		}
		u, err := kafka.ParseUUID(directory)
		if err != nil {
			return nil, err
		}
		list = append(list, Voter{Broker: kafka.BrokerID(broker), Directory: kafka.DirectoryID(u)})
	}
	return list, nil
}

// votersOf chooses who votes among brokers that found a cluster: up to VotersMax of them.
func votersOf(brokers []State) []Voter {
	var all []Candidate
	for _, s := range brokers {
		c := Candidate{Voter: Voter{Broker: s.Broker, Directory: s.Directory}, Role: s.Role}
		if s.Role.MayVote() && !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return ChooseVoters(all, min(len(all), VotersMax))
}

// brokersOf are those that will hold partitions, among brokers that found a cluster.
func brokersOf(founders []State) (list []Voter) {
	for _, s := range founders {
		v := Voter{Broker: s.Broker, Directory: s.Directory}
		if s.Role.HoldsPartitions() && !slices.Contains(list, v) {
			list = append(list, v)
		}
	}
	if len(list) < 2 {
		return nil // it counts on nobody but itself
	}
	slices.SortFunc(list, func(a, b Voter) int { return cmp.Compare(a.Broker, b.Broker) })
	return list
}

// levelOf is the newest feature level that all founders know.
func levelOf(founders []State) uint16 {
	level := founders[0].Level
	for _, s := range founders {
		level = min(level, s.Level)
	}
	return level
}
