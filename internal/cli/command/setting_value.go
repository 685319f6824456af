package command

import (
	"holdfast/internal/config"
	"holdfast/internal/ops/failure"
)

// SettingValue returns the value to send for a setting that the user has typed. A duration such as 7d, or a size
// such as 1GiB, becomes the number that Kafka's protocol expects.
func SettingValue(key, typed string) (string, error) {
	value, err := config.PlainValue(key, typed)
	if err != nil {
		return "", failure.Usagef("%w", err)
	}
	return value, nil
}
