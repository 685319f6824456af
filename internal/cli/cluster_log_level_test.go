package cli_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

func TestClusterLogLevel_ChangesWhatKafkasToolsSee(t *testing.T) {
	t.Parallel()
	at, addr, _ := keepingBroker(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	at("cluster log-level loud").want(t, 2, "is not a log level")
	at("cluster log-level debug --for 25h").want(t, 2, "--for")
	at("cluster log-level debug --broker 77").want(t, 2, "has no broker 77")
	at("cluster log-level DEBUG --for 1h").want(t, 0, "debug", "Z, then ")

	const loggers = kmsg.ConfigResourceTypeBrokerLogger
	describe := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: loggers, ResourceName: "1"}}}
	described, err := describe.RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	if got := described.Resources[0].Configs; len(got) != 1 || got[0].Name != "root" || *got[0].Value != "DEBUG" {
		t.Errorf("the loggers are %+v, want root=DEBUG", got)
	}
	for _, c := range []struct {
		logger, level string
		validateOnly  bool
		want          kafka.ErrorCode
	}{
		{"root", "INFO", false, kafka.ErrNone},
		{"root", "ERROR", true, kafka.ErrNone},
		{"root", "LOUD", false, kafka.ErrInvalidConfig},
		{"kafka.server", "ERROR", false, kafka.ErrInvalidConfig},
	} {
		change := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: loggers, ResourceName: "1",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: c.logger, Value: &c.level}}}
		q := kmsg.IncrementalAlterConfigsRequest{ValidateOnly: c.validateOnly,
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{change}}
		altered, err := q.RequestWith(t.Context(), client)
		if err != nil {
			t.Fatal(err)
		}
		if got := kafka.ErrorCode(altered.Resources[0].ErrorCode); got != c.want {
			t.Errorf("%s=%s: %v, want %v", c.logger, c.level, got, c.want)
		}
	}
	at("cluster log-level -O json").want(t, 0, `"level": "INFO"`, `"until"`)
	at("cluster log-level reset").want(t, 0, " -\n")
}
