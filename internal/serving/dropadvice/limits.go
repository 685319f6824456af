package dropadvice

import (
	"fmt"

	"holdfast/internal/serving/drop"
)

// Caveat is printed with every statement that no producer errors were found.
const Caveat = "Brokers cannot see the buffer of a client that is killed, or what most clients drop before sending."

// Limits returns notes on what the report omits even though all brokers have responded normally.
func Limits(r drop.Report) (all []string) {
	if r.Crowded {
		all = append(all, "there are too many producers: some without errors are not listed, and counts of written records may be too low")
	}
	if len(r.TelemetryOff) > 0 {
		all = append(all, fmt.Sprintf("brokers %v have client.telemetry.enable=false: clients report no failed records to them",
			r.TelemetryOff))
	}
	return all
}
