package risk

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Impairment is the reason why a broker is fenced or out of sync although its process is running. Advising the
// operator to start the broker or to wait would not help.
type Impairment uint8

// These are the values of Impairment.
const (
	Unimpaired Impairment = iota
	Demoted
	DiskHangs
)

// whyDown returns a description of the members that are down, and advice on how to bring them back.
func (m members) whyDown(down []kafka.BrokerID) (why, advice string) {
	hangs := func(id kafka.BrokerID) bool { return m[id].Impairment == DiskHangs }
	var whys, steps []string
	if stopped := slices.DeleteFunc(slices.Clone(down), hangs); len(stopped) > 0 {
		whys = append(whys, brokersAre(stopped, "down"))
		steps = append(steps, "start "+brokers(stopped, "and"))
	}
	for _, id := range down {
		if hangs(id) {
			whys = append(whys, fmt.Sprintf("the disk of broker %d hangs", id))
			steps = append(steps, fmt.Sprintf("check the volume of broker %d", id))
		}
	}
	return strings.Join(whys, ", and "), strings.Join(steps, ", and ")
}

// whyBehind returns a description of running brokers that are out of sync, and advice on how to bring them back
// into the ISR.
func (m members) whyBehind(behind []kafka.BrokerID) (why, advice string) {
	at := slices.IndexFunc(behind, func(id kafka.BrokerID) bool { return m[id].Impairment == Demoted })
	if at < 0 {
		return brokersAre(behind, "not in sync"), "stop no broker until the replicas have caught up"
	}
	why = fmt.Sprintf("broker %d is demoted, and would have to catch up first", behind[at])
	if others := slices.Concat(behind[:at], behind[at+1:]); len(others) > 0 {
		why = brokersAre(others, "not in sync") + ", and " + why
	}
	return why, fmt.Sprintf("check its disk and its network; `holdfast cluster promote %d` brings it back", behind[at])
}
