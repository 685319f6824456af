package quota_test

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"holdfast/internal/security/quota"
)

func of(user, clientID quota.Name) quota.Entity { return quota.Entity{User: user, ClientID: clientID} }

var (
	ann, app, any = quota.Only("ann"), quota.Only("app"), quota.Everybody()
	none          quota.Name
)

// Sets quotas at all eight of Kafka's precedence levels, and then repeatedly removes the one in effect.
func TestFor_Precedence(t *testing.T) {
	both, user, client := of(ann, app), of(ann, none), of(none, app)
	order := []struct{ set, shared quota.Entity }{
		{of(ann, app), both}, {of(ann, any), both}, {of(ann, none), user},
		{of(any, app), both}, {of(any, any), both}, {of(any, none), user},
		{of(none, app), client}, {of(none, any), client},
	}
	l := quota.None().With(of(quota.Only("bob"), none), quota.ProducedBytes, 99).With(order[0].set, quota.ConsumedBytes, 98)
	for i, x := range order {
		l = l.With(x.set, quota.ProducedBytes, float64(i+1))
	}
	for i, x := range order {
		got, ok := l.For(quota.ProducedBytes, "ann", "app")
		if want := (quota.Limit{Rate: float64(i + 1), Shared: x.shared, SetFor: x.set}); !ok || got != want {
			t.Errorf("%d: %+v, want %+v", i, got, want)
		}
		l = l.With(x.set, quota.ProducedBytes, 0)
	}
	if got, ok := l.For(quota.ProducedBytes, "ann", "app"); ok {
		t.Errorf("without a quota: %+v", got)
	}
	if l.Len() != 2 {
		t.Errorf("%d are left", l.Len())
	}
}

func TestForAddress(t *testing.T) {
	l := quota.None().With(quota.Entity{IP: quota.Only("10.0.0.1")}, quota.Connections, 5)
	if _, ok := l.ForAddress("10.0.0.2"); ok {
		t.Error("another address has a limit")
	}
	l = l.With(quota.Entity{IP: any}, quota.Connections, 7)
	for address, rate := range map[string]float64{"10.0.0.1": 5, "10.0.0.2": 7} {
		if got, _ := l.ForAddress(address); got.Rate != rate || got.Shared.IP.Text != address {
			t.Errorf("%s: %+v", address, got)
		}
	}
}

func TestEntity_IsValid(t *testing.T) {
	for e, want := range map[quota.Entity]bool{
		of(ann, none): true, of(any, app): true, of(none, any): true, {}: false, of(quota.Only(""), none): false,
		{IP: any}: true, {IP: quota.Only("10.0.0.1")}: true, {IP: quota.Only("::1")}: true, {IP: quota.Only("0::1")}: false,
		{IP: quota.Only("host")}: false, {IP: any, User: ann}: false, of(quota.Name{Scope: 3}, none): false,
		of(quota.Name{Text: "x"}, app): false, {IP: quota.Only("::ffff:10.0.0.1")}: false,
	} {
		if e.IsValid() != want {
			t.Errorf("%+v: %v", e, !want)
		}
	}
}

func TestKind_Check(t *testing.T) {
	for _, k := range quota.Kinds() {
		for _, bad := range []float64{0, -1, math.NaN(), math.Inf(1), math.Inf(-1)} {
			if k.Check(bad) == "" {
				t.Errorf("%s can be %g", k, bad)
			}
		}
		if k.Check(1) != "" || (k.Check(1.5) == "") != slices.Contains([]quota.Kind{quota.RequestTime, quota.Mutations}, k) {
			t.Errorf("%s: 1 %q, 1.5 %q", k, k.Check(1), k.Check(1.5))
		}
		if got, ok := quota.KindOf(k.String()); !ok || got != k {
			t.Errorf("%s is %v", k, got)
		}
	}
}

func TestChoose(t *testing.T) {
	user := func(n quota.Name) quota.Filter { return quota.Filter{Type: quota.TypeUser, Name: n} }
	client := quota.Filter{Type: quota.TypeClientID}
	for name, x := range map[string]struct {
		e             quota.Entity
		filters       []quota.Filter
		loose, strict bool
	}{
		"all":             {of(ann, app), nil, true, false},
		"the user":        {of(ann, app), []quota.Filter{user(ann)}, true, false},
		"only the user":   {of(ann, none), []quota.Filter{user(ann)}, true, true},
		"any user":        {of(any, none), []quota.Filter{user(none)}, true, true},
		"the default":     {of(ann, none), []quota.Filter{user(any)}, false, false},
		"both":            {of(ann, any), []quota.Filter{client, user(ann)}, true, true},
		"no client":       {of(ann, none), []quota.Filter{user(ann), client}, false, false},
		"an unknown type": {of(ann, none), []quota.Filter{{Type: "planet"}}, false, false},
	} {
		if quota.Matches(x.e, x.filters, false) != x.loose || quota.Matches(x.e, x.filters, true) != x.strict {
			t.Errorf("%s: want %v, and %v strictly", name, x.loose, x.strict)
		}
	}
}

// TestLimits_AreAMap compares With, Of, All and Len with a plain map.
func TestLimits_AreAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type key struct {
			e quota.Entity
			k quota.Kind
		}
		names := []quota.Name{none, any, ann, app}
		l, want := quota.None(), map[key]float64{}
		for range rapid.IntRange(1, 40).Draw(t, "changes") {
			k := key{of(rapid.SampledFrom(names).Draw(t, "user"), rapid.SampledFrom(names).Draw(t, "client")),
				rapid.SampledFrom(quota.Kinds()).Draw(t, "kind")}
			value := float64(rapid.IntRange(0, 2).Draw(t, "value"))
			before, was := l, l.Of(k.e)
			l = l.With(k.e, k.k, value)
			if want[k] = value; value == 0 {
				delete(want, k)
			}
			if before.Of(k.e) != was {
				t.Fatal("limits have changed")
			}
		}
		found := 0
		for e, values := range l.All() {
			for _, k := range quota.Kinds() {
				if values[k] != want[key{e, k}] {
					t.Fatalf("%s of %s: %g, want %g", k, e, values[k], want[key{e, k}])
				}
				if values[k] > 0 {
					found++
				}
			}
		}
		if found != len(want) || l.Len() != found {
			t.Fatalf("%d listed, %d counted, want %d", found, l.Len(), len(want))
		}
	})
}
