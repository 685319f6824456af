package drop

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

func neverExists(string) bool { return false }

// keepAsking notes `times` requests at the given interval from the time `began`, and returns the time of the last.
func keepAsking(t *MissingTopics, x MissingTopic, times int, every time.Duration) (last time.Time) {
	for i := range times {
		last = began.Add(time.Duration(i) * every)
		t.Note(x, last)
	}
	return last
}

func TestMissingTopics_ListOnlyClientsThatKeepAsking(t *testing.T) {
	for name, c := range map[string]struct {
		expectsCreation bool
		times           int
		every           time.Duration
		listed          bool
	}{
		"a log shipper":                      {true, 31, time.Second, true},
		"a producer with a record a minute":  {true, 5, time.Minute, true},
		"one probe":                          {true, 1, 0, false},
		"two probes":                         {true, 2, time.Minute, false},
		"a burst before the topic is made":   {true, 200, 100 * time.Millisecond, false},
		"a probe every three minutes":        {true, 100, 3 * time.Minute, false},
		"an admin client that waits a while": {false, 240, time.Second, false},
		"a client that waits for good":       {false, 301, time.Second, true},
	} {
		var table MissingTopics
		last := keepAsking(&table, MissingTopic{Writer: Writer{Topic: "logs"}, ExpectsCreation: c.expectsCreation}, c.times, c.every)
		table.Expire(last, neverExists)
		if got := table.List(Filter{}); (len(got) == 1) != c.listed {
			t.Errorf("%s: listed are %+v", name, got)
		}
	}
}

func TestMissingTopics_EndWhenTheTopicExistsOrTheClientStops(t *testing.T) {
	var table MissingTopics
	var last time.Time
	for _, topic := range []string{"created", "given-up"} {
		last = keepAsking(&table, MissingTopic{Writer: Writer{Topic: topic}, ExpectsCreation: true}, 40, time.Second)
	}
	if got := table.List(Filter{Topic: new("created")}); len(got) != 1 {
		t.Errorf("the filter selects %+v", got)
	}
	table.Expire(last.Add(askingEndsAfter), func(topic string) bool { return topic == "created" })
	if got := table.List(Filter{}); len(got) != 1 || got[0].Topic != "given-up" || got[0].Period != (Period{began, last}) {
		t.Errorf("after the creation: %+v", got)
	}
	table.Expire(last.Add(askingEndsAfter+time.Second), neverExists)
	if len(table.table.rows)+len(table.table.quota.of) > 0 {
		t.Errorf("after the pause: %+v", table.table)
	}
}

func TestMissingTopics_StayAcceptedUntilTheTopicExists(t *testing.T) {
	var here, elsewhere MissingTopics
	x := MissingTopic{Writer: Writer{Topic: "retired"}, ExpectsCreation: true}
	last := keepAsking(&here, x, 40, time.Second)
	if got := here.Accept(Filter{}, last); len(got) != 1 {
		t.Fatalf("accepted %+v, want one client", got)
	}
	keepAsking(&elsewhere, x, 40, time.Second)
	later := last.Add(time.Hour)
	here.Note(x, later)
	here.Expire(later.Add(time.Hour), neverExists)
	r := Merge(map[kafka.BrokerID]Part{1: {MissingTopics: here.List(Filter{}), AcceptedMissing: here.Accepted(Filter{})},
		2: {MissingTopics: elsewhere.List(Filter{})}})
	if len(r.MissingTopics) > 0 {
		t.Errorf("the report has %+v, want nothing, whichever broker the client asks", r.MissingTopics)
	}
	here.Expire(later, func(string) bool { return true })
	keepAsking(&here, x, 40, time.Second)
	if got := here.List(Filter{}); len(got) != 1 {
		t.Errorf("after the topic was created and deleted, listed are %+v, want the client again", got)
	}
}

func TestMissingTopics_OneUserCannotFillTheTable(t *testing.T) {
	var table MissingTopics
	for i := range 10_000 {
		table.Note(MissingTopic{Writer: Writer{Topic: fmt.Sprint(i), User: "User:loud"}}, began)
	}
	keepAsking(&table, MissingTopic{Writer: Writer{Topic: "logs", User: "User:ann"}, ExpectsCreation: true}, 40, time.Second)
	if got := table.List(Filter{}); len(got) != 1 || len(table.table.rows) != storedLimits.share+1 {
		t.Errorf("%d rows, and listed are %+v", len(table.table.rows), got)
	}
}

func TestMerge_CombinesTheRecentClientsOfAllBrokers(t *testing.T) {
	shop, parts := batch(0, 0).Writer, map[kafka.BrokerID]Part{}
	for id := range kafka.BrokerID(2) {
		var throttled ThrottledClients
		at := began.Add(time.Duration(id) * time.Minute)
		for _, quota := range []string{"producer_byte_rate", "producer_byte_rate", "consumer_byte_rate"} {
			throttled.Note(Throttling{User: shop.User, ClientID: shop.ClientID, Quota: quota, Seconds: 2}, at)
		}
		throttled.Note(Throttling{Host: fmt.Sprint("10.0.0.", id), Quota: "connection_creation_rate"}, at)
		parts[id] = Part{Activities: []Activity{{Writer: shop}, {Writer: Writer{Topic: "orders", User: shop.User, ClientID: "calm"}}},
			Throttled: throttled.List(Filter{Topic: new("orders")}), MissingTopics: []MissingTopic{{Writer: shop, Period: Period{at, at}}}}
		if throttled.Expire(at.Add(ThrottledFor + time.Second)); len(throttled.List(Filter{})) > 0 {
			t.Error("a client that is no longer throttled stays listed")
		}
	}
	r, both := Merge(parts), Period{began, began.Add(time.Minute)}
	if len(r.MissingTopics) != 1 || r.MissingTopics[0].Period != both || len(r.Throttled) != 4 {
		t.Errorf("missing topics %+v, throttled %+v", r.MissingTopics, r.Throttled)
	}
	calm, busy := r.Producers[0].Throttled, r.Producers[1].Throttled
	if len(calm) != 0 || len(busy) != 1 || busy[0].Seconds != 8 || busy[0].Period != both {
		t.Errorf("the calm producer has %+v, and the busy one %+v", calm, busy)
	}
}
