package admin

import (
	"fmt"
	"net/http"
	"time"

	"holdfast/internal/serving/userstats"
)

// userStats answers UsersRoute.
func userStats(get func() userstats.Report) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		r := get()
		if r.Since.IsZero() {
			http.Error(w, "the broker is starting", http.StatusServiceUnavailable)
			return
		}
		answer(w, r)
	}
}

// userStreams returns the metrics by user. A user that has not connected has no series, so that a stranger's failed logins
// create none. A user that is new since the client's previous scrape is shown with 0 this once, because increase() does not
// count the first value of a series. `previous` is zero if there was no such scrape.
func userStreams(v *View, previous time.Time) []stream {
	byUser := func(name, help string, value func(userstats.Counts) float64) stream {
		return stream{counter, name, help, func(e *exposition) {
			for i := range v.Users {
				switch u := &v.Users[i]; {
				case !previous.IsZero() && u.CountedSince.After(previous) && u.Name != userstats.Others:
					e.put(0, "user", label(u.Name))
				case u.Requests > 0 || !u.CountedSince.IsZero() || u.Name == userstats.Others:
					e.put(value(u.Counts), "user", label(u.Name))
				}
			}
		}}
	}
	return []stream{
		byUser("holdfast_user_requests_total",
			fmt.Sprintf("Requests by user. Beyond %d users, the rest are summed as %s.", userstats.UsersMax, userstats.Others),
			func(c userstats.Counts) float64 { return float64(c.Requests) }),
		byUser("holdfast_user_received_bytes_total", "Bytes of requests, by user.",
			func(c userstats.Counts) float64 { return float64(c.BytesIn) }),
		byUser("holdfast_user_sent_bytes_total", "Bytes of responses, by user.",
			func(c userstats.Counts) float64 { return float64(c.BytesOut) }),
		byUser("holdfast_user_throttled_seconds_total", "For how long quotas have throttled a user, summed over its connections.",
			func(c userstats.Counts) float64 { return c.ThrottledSeconds }),
	}
}
