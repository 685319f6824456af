package admin

import (
	"fmt"

	"holdfast/internal/serving/report"
)

func (e emitter) delays(v *View) {
	s := &v.Storage
	e.gauge("holdfast_disk_probe_seconds", "Time that a write of 4 KiB takes to reach stable storage, or has taken so far.",
		s.Delay.Seconds(), "dir", s.Path)
	e.gauge("holdfast_disk_hanging", "1 while the disk hangs. Metrics of partitions and groups are missing then.",
		number(s.Hangs), "dir", s.Path)
	e.gauge("holdfast_round_trip_seconds", "Round trip to the nearest other broker.", v.Network.RoundTrip.Seconds())
	e.brokenLinks(v)
	e.gauge("holdfast_broker_demoted", "1 while this broker is demoted.", number(v.Demoted))
	e.gauge("holdfast_demoted_lag_seconds", "How far a demoted broker is behind in the partitions that this broker leads.",
		float64(v.Facts.DemotedLag.LagMs)/1000)
	e.gauge("holdfast_demoted_catching_up_partitions", "Partitions led here in which a demoted broker's lag is not known yet.",
		float64(v.Facts.DemotedLag.CatchingUp))
}

func (e emitter) brokenLinks(v *View) {
	broken := report.BrokenToLive(v.Broker, v.Facts.BrokerLinks, v.Members)
	for _, l := range broken {
		e.gauge("holdfast_broker_link_broken", "1 for each broken link of this broker, in the direction that fails.", 1,
			"from", fmt.Sprint(l.From), "to", fmt.Sprint(l.To), "cause", l.State.String())
	}
	e.gauge("holdfast_broker_links_broken", "Live members to which the link of this broker is broken.", float64(len(broken)))
}
