package config

import "time"

// These are the keys of the cluster-wide settings for continuous balancing.
const (
	ContinuousBalanceKey = "balance.continuous.enable"
	BalanceBudgetKey     = "balance.continuous.bytes.per.day"
	BalanceWindowKey     = "balance.continuous.window.ms"
)

// ContinuousBalance holds the settings for continuous balancing.
type ContinuousBalance struct {
	Enabled     bool
	BytesPerDay int64
	// Window is the time over which the load is observed. All waits of continuous balancing are fractions of it.
	Window time.Duration
}

// SmoothingPeriod returns the time over which brokers smooth the traffic of partitions: five minutes, or less with
// a window of under an hour.
func (c ContinuousBalance) SmoothingPeriod() time.Duration {
	return min(max(c.Window/12, time.Second), 5*time.Minute).Round(time.Second)
}

var continuousBalanceTable = []Key{
	{Name: ContinuousBalanceKey, Type: Bool, Default: "false", Importance: High, Dynamic: true, Travel: compared,
		Doc: "Whether the controller balances the brokers by itself: it gives a new broker its share, relieves disks that fill up, and " +
			"evens out lasting differences in traffic. The value on the controller applies."},
	{Name: BalanceBudgetKey, Type: Long, Default: "1099511627776", Rule: atLeast(0), Importance: Medium, Dynamic: true, Travel: compared,
		Doc: "How many bytes of replicas continuous balancing may begin to copy in any 24 hours, in the whole cluster; 0: it only " +
			"changes leaders and moves empty partitions. The value on the controller applies."},
	{Name: BalanceWindowKey, Type: Long, Default: "86400000", Rule: between(12_000, 2_592_000_000), Importance: Low, Dynamic: true,
		Travel: compared,
		Doc: "How long continuous balancing observes the traffic. An imbalance must last three quarters of this time, and a new broker " +
			"or controller waits a 48th of it. Traffic is smoothed over a twelfth of it, and over five minutes at most."},
}

func continuousBalanceOf(v map[string]Value) ContinuousBalance {
	return ContinuousBalance{Enabled: v[ContinuousBalanceKey].Bool, BytesPerDay: v[BalanceBudgetKey].Int,
		Window: millis(v[BalanceWindowKey].Int)}
}
