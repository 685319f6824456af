package risk

import (
	"fmt"
	"strconv"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// maxListed is the maximum number of items that a message lists.
const maxListed = 7

// joinNames formats a list as in "a, b and c", with the conjunction `and`. A list longer than maxListed is
// shortened as in "a, b, ... and 12 more".
func joinNames(names []string, and string) string {
	switch n := len(names); {
	case n < 2:
		return strings.Join(names, "")
	case n > maxListed:
		return fmt.Sprintf("%s %s %d more", strings.Join(names[:maxListed-1], ", "), and, n-maxListed+1)
	default:
		return strings.Join(names[:n-1], ", ") + " " + and + " " + names[n-1]
	}
}

func numbers[T ~int32](list []T) []string {
	texts := make([]string, len(list))
	for i, n := range list {
		texts[i] = strconv.Itoa(int(n))
	}
	return texts
}

// commas formats numbers as a comma-separated list for a command-line flag.
func commas[T ~int32](list []T) string { return strings.Join(numbers(list), ",") }

// brokers formats broker ids as in "broker 1", "brokers 1 and 2" or "broker 1 or 2".
func brokers(ids []kafka.BrokerID, and string) string {
	if len(ids) > 1 && and == "and" {
		return "brokers " + joinNames(numbers(ids), and)
	}
	return "broker " + joinNames(numbers(ids), and)
}

// brokersAre formats a statement such as "broker 1 is down" or "brokers 1 and 2 are down".
func brokersAre(ids []kafka.BrokerID, state string) string {
	if len(ids) == 1 {
		return brokers(ids, "and") + " is " + state
	}
	return brokers(ids, "and") + " are " + state
}

// PartitionsText formats partition numbers as in "partition 0" or "partitions 0, 3 and 4".
func PartitionsText(list []kafka.PartitionIndex) string {
	if len(list) == 1 {
		return "partition " + commas(list)
	}
	return "partitions " + joinNames(numbers(list), "and")
}
