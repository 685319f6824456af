package compat

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
)

var producerOptions = options.Spec{
	"bootstrap-server": options.One, "broker-list": options.One, "topic": options.One, "sync": options.Flag,
	"command-config producer.config": options.One, "command-property producer-property": options.Many,
	"reader-config": options.One, "reader-property property": options.Many, "line-reader": options.One,
	"compression-codec": options.Optional, "request-required-acks": options.One, "request-timeout-ms": options.One,
	"max-block-ms": options.One, "message-send-max-retries": options.One, "retry-backoff-ms": options.One, "timeout": options.One,
	"batch-size": options.One, "max-partition-memory-bytes": options.One, "max-memory-bytes": options.One,
	"metadata-expiry-ms": options.One, "socket-buffer-size": options.One,
}

// producerKeys maps the options of kafka-console-producer to the client properties that they set.
var producerKeys = map[string]string{
	"broker-list": "bootstrap.servers", "request-required-acks": "acks", "request-timeout-ms": "request.timeout.ms",
	"max-block-ms": "max.block.ms", "message-send-max-retries": "retries", "retry-backoff-ms": "retry.backoff.ms",
	"timeout": "linger.ms", "batch-size": "batch.size", "max-partition-memory-bytes": "batch.size",
	"max-memory-bytes": "buffer.memory", "metadata-expiry-ms": "metadata.max.age.ms", "socket-buffer-size": "send.buffer.bytes",
}

// producerPlan is the validated configuration of one run of kafka-console-producer.
type producerPlan struct {
	config      ops.ClientConfig
	options     []kgo.Opt
	topic       string
	format      lineFormat
	sync        bool
	recordMax   int32         // max.request.size
	blockMax    time.Duration // blockMax is max.block.ms, the time to wait for the topic to exist.
	deliveryMax time.Duration // deliveryMax is delivery.timeout.ms, the time to wait for a record's acknowledgement.
}

func (t *tool) producer(ctx context.Context, args []string) error {
	line, err := t.parse(producerOptions, args)
	if err != nil {
		return err
	}
	if !line.Has("broker-list") {
		err = line.Require("bootstrap-server")
	}
	if err := cmp.Or(err, line.Require("topic"), onlyClass(line, "line-reader", "LineMessageReader")); err != nil {
		return err
	}
	plan, err := t.planProducer(line)
	if err != nil {
		return err
	}
	ctx, cancel := t.interruptible(ctx)
	defer cancel()
	return cmp.Or(withException((&producerRun{tool: t, plan: plan}).run(ctx)), signalStatus(ctx))
}

// className returns the name of a Java class without its package, which differs between versions of Kafka.
func className(full string) string { return full[strings.LastIndexAny(full, ".$")+1:] }

// onlyClass rejects an option that names a Java class, unless the class is one of the emulated ones in `known`.
func onlyClass(line options.Line, option string, known ...string) error {
	if line.Has(option) && !slices.Contains(known, className(line.Value(option))) {
		return fmt.Errorf("--%s %s: no class of Java can be loaded here; expected %s",
			option, line.Value(option), strings.Join(known, " or "))
	}
	return nil
}

func (t *tool) planProducer(line options.Line) (*producerPlan, error) {
	reader, err := t.readProperties(line, "reader-config", "reader-property")
	if err != nil {
		return nil, err
	}
	p, err := t.readProperties(line, "command-config", "command-property")
	if err != nil {
		return nil, err
	}
	p.override(line, producerKeys)
	if line.Has("compression-codec") {
		p.set("compression.type", cmp.Or(line.Value("compression-codec"), "gzip"))
	}
	plan := &producerPlan{
		topic: line.Value("topic"), format: newLineFormat(reader), sync: line.Has("sync"), options: producerOptionsOf(p),
		recordMax: p.number("max.request.size", 1<<20), blockMax: p.millis("max.block.ms", time.Minute),
		deliveryMax: max(p.millis("delivery.timeout.ms", 2*time.Minute), time.Second),
	}
	if plan.config, err = clientConfig(line, p, "console-producer"); err != nil {
		return nil, err
	}
	return plan, cmp.Or(t.check(reader), t.check(p))
}

func producerOptionsOf(p *properties) []kgo.Opt {
	p.unsupported("this tool writes no transactions; `holdfast produce --transaction` does", "transactional.id")
	p.unsupported("no class of Java can be loaded here", "interceptor.classes")
	// Serializers are accepted and ignored, because Kafka's tool overrides them too.
	for _, key := range []string{"key.serializer", "value.serializer"} {
		p.lookup(key)
	}
	for _, key := range []string{"batch.size", "buffer.memory", "linger.ms", "metadata.max.age.ms", "retry.backoff.ms"} {
		p.number(key, 0) // The value is validated but not used.
	}
	level := p.oneOf("acks", "all", "-1", "1", "0")
	acks, _ := connect.ParseAcks(level)
	codec, _ := connect.ParseCodec(p.oneOf("compression.type", "none", "gzip", "snappy", "lz4", "zstd"))
	opts := []kgo.Opt{kgo.RequiredAcks(acks), kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(partitionerOf(p))}
	if p.boolean("enable.idempotence", true) && acks == kgo.AllISRAcks() {
		opts = append(opts, kgo.AllowIdempotentProduceCancellation())
	} else {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	if _, ok := p.lookup("retries"); ok {
		opts = append(opts, kgo.RecordRetries(int(p.number("retries", 0))))
	}
	return opts
}

// partitionerOf returns a partitioner that maps keys to the same partitions as the Java producer.
func partitionerOf(p *properties) kgo.Partitioner {
	const stickyBytes = 16 << 10
	byKey := !p.boolean("partitioner.ignore.keys", false)
	switch className(p.text("partitioner.class", "")) {
	case "", "DefaultPartitioner":
	case "RoundRobinPartitioner":
		return kgo.RoundRobinPartitioner()
	default:
		p.refuse("partitioner.class", "no class of Java can be loaded here; expected RoundRobinPartitioner")
	}
	return kgo.UniformBytesPartitioner(stickyBytes, true, byKey, nil)
}
