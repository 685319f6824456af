package main

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The pages state the conditions of each result in a paragraph, from which later runs read them again.
const (
	conditionsPrefix = "Conditions: "
	encryptedWords   = "Holdfast encrypts replication"
	cloudWords       = "a simulated cloud volume for each broker"
	notLevelledWords = "Kafka had not levelled off"
	asAboveWords     = "as above, but "
	// headlineSeconds is the shortest round whose result may be a headline of the README.
	headlineSeconds = 30
)

var (
	roundSeconds = regexp.MustCompile(`rounds of (\d+) s`)
	roundsWords  = regexp.MustCompile(`\d+( to \d+)? rounds( of [\d.]+ s)?`)
)

// shortenConditions names only the rounds if nothing else differs from the conditions above.
func shortenConditions(above, conditions string) string {
	short := asAboveWords + roundsWords.FindString(conditions) + "."
	if expandConditions(above, short) == conditions {
		return short
	}
	return conditions
}

// expandConditions reverses shortenConditions.
func expandConditions(above, text string) string {
	if rounds, isShort := strings.CutPrefix(text, asAboveWords); isShort {
		return roundsWords.ReplaceAllLiteralString(above, strings.TrimSuffix(rounds, "."))
	}
	return text
}

// conditions describes the network, the disk and the rounds with which this run has measured a benchmark.
func (r *report) conditions(row row) string {
	parts := []string{encryptedWords, fmt.Sprintf("one disk with ext4 on a loop device, which writes %s MB/s", plain(r.f.diskLimit))}
	if row.cloud {
		parts[1] = cloudWords
	}
	if r.f.brokers == 1 {
		parts = parts[1:]
	}
	return strings.Join(append(parts, "TCP Reno", r.rounds(row)), "; ") + "." + r.f.warmed
}

// rounds says how often and how long the published systems were measured. An interrupted run has unequal counts.
func (r *report) rounds(row row) string {
	least, most := r.o.blocks, 0
	for _, blocks := range r.got[row.name] {
		if n := len(blocks); n > 1 {
			least, most = min(least, n), max(most, n)
		}
	}
	text := fmt.Sprintf("%d rounds", least)
	if most > least {
		text = fmt.Sprintf("%d to %d rounds", least, most)
	}
	switch {
	case row.lasting:
		return fmt.Sprintf("%s of %d s", text, int(r.o.last.Seconds()))
	case row.args != nil && !row.compacts && slices.Equal(row.timed(r.o)[len(row.args):], []string{"-dur", r.o.dur.String()}):
		return fmt.Sprintf("%s of %g s", text, r.o.dur.Seconds())
	}
	return text
}

func (e *entry) isEncrypted() bool { return strings.Contains(e.conditions, encryptedWords) }

// disks returns the kind of disk on which the result was measured.
func (e *entry) disks() string {
	if strings.Contains(e.conditions, cloudWords) {
		return "cloud"
	}
	return "local"
}

// isHeadline reports whether the result was measured with encryption and long rounds. The entry may be nil.
func (e *entry) isHeadline() bool {
	if e == nil || !e.isEncrypted() {
		return false
	}
	found := roundSeconds.FindStringSubmatch(e.conditions)
	if found == nil {
		return false
	}
	seconds, err := strconv.Atoi(found[1])
	return err == nil && seconds >= headlineSeconds
}
