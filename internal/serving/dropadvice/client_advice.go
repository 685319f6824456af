package dropadvice

import (
	"strings"

	"holdfast/internal/serving/drop"
)

// clientAdvice holds the instructions that keep one client library from dropping records. Each field is a sentence
// without its final period.
type clientAdvice struct {
	delivery string // How to enable acks=all and idempotence.
	retries  string // How to retry without a limit.
	errors   string // How the application learns of a failed send.
	size     string // Which setting limits the size of a batch.
}

var (
	java = clientAdvice{
		delivery: "Set `acks=all` and `enable.idempotence=true`",
		retries:  "Set `delivery.timeout.ms=2147483647` and a large `max.block.ms`, and leave `retries` unset",
		errors:   "Check the exception in the callback of every `send()`, and call `close()` at the end",
		size:     "The client limits batches with `batch.size`, and records with `max.request.size`",
	}
	librdkafka = clientAdvice{
		delivery: "Set `acks=all` and `enable.idempotence=true`",
		retries:  "Set `message.timeout.ms=0`, and leave `retries` unset",
		errors:   "Check every delivery report, and flush at the end",
		size:     "The client limits batches with `batch.size`, and records with `message.max.bytes`",
	}
	franzGo = clientAdvice{
		delivery: "Use `kgo.RequiredAcks(kgo.AllISRAcks())`, and remove `kgo.DisableIdempotentWrite()`",
		retries:  "Remove `kgo.RecordDeliveryTimeout`, `kgo.RecordRetries` and the context's deadline, and add `kgo.AlwaysRetryEOF()`",
		errors:   "Check the error in every promise of `Produce`, and call `Flush` at the end",
		size:     "The client limits batches with `kgo.ProducerBatchMaxBytes`",
	}
	sarama = clientAdvice{
		delivery: "Set `Producer.RequiredAcks = sarama.WaitForAll`, `Producer.Idempotent = true` and `Net.MaxOpenRequests = 1`",
		retries:  "Set a large `Producer.Retry.Max`",
		errors:   "Read `Errors()`, or check the error of every `SendMessage`",
		size:     "The client's own limit is `Producer.MaxMessageBytes`",
	}
	kafkaPython = clientAdvice{
		delivery: "Set `acks='all'` and `enable_idempotence=True`",
		retries:  "Set a large `delivery_timeout_ms` and `max_block_ms`, and leave `retries` unset",
		errors:   "Call `get()` on every future or add an errback, and call `flush()` at the end",
		size:     "The client limits batches with `batch_size`, and records with `max_request_size`",
	}
	aiokafka = clientAdvice{
		delivery: "Set `acks='all'` and `enable_idempotence=True`",
		retries: "Without `enable_idempotence=True` the client gives up after `request_timeout_ms`. With it, make a new producer " +
			"after any error: the old one may fail all later records",
		errors: "Await the future that `send()` returns, or use `send_and_wait()`",
		size:   "The client limits batches with `max_batch_size`, and records with `max_request_size`",
	}
	kafkaJS = clientAdvice{
		delivery: "Set `acks: -1`, and give all records of one `send()` the same key or partition: otherwise a retry can skip some",
		retries:  "Set `retry: {retries: Number.MAX_SAFE_INTEGER}`",
		errors:   "Await every `send()`, and send again if it throws",
		size:     "The `messages` of one `send()` count together for each partition",
	}
	ownCommands = clientAdvice{
		delivery: "Run `holdfast produce` with `--acks all`",
		retries:  "Run `holdfast produce` without `--give-up-after`",
		errors:   "Check the command's exit status, and keep what failed with `--unacked-file FILE`",
		size:     anyClient.size,
	}
	anyClient = clientAdvice{
		delivery: "Set the client's acks to all, and switch idempotence on if it has that",
		retries:  "Let the client retry without a limit on time or attempts",
		errors:   "Check the result of every write, and flush at the end",
		size:     "Check the client's own limits for batches and records",
	}
)

// adviceFor returns the advice for the producer's client library. If the client reports no software name, the
// library is guessed from its default client id.
func adviceFor(p *drop.Producer) clientAdvice {
	name := p.Software
	if name == "" {
		name = p.ClientID
	}
	switch {
	case p.Others:
		return anyClient
	case name == drop.Java:
		return java
	case name == drop.FranzGo && p.ClientID == "holdfast":
		return ownCommands
	case name == drop.FranzGo:
		return franzGo
	case strings.Contains(name, "rdkafka"), strings.HasPrefix(name, "confluent-kafka-"):
		return librdkafka
	case name == "sarama":
		return sarama
	case strings.HasPrefix(name, drop.KafkaPython):
		return kafkaPython
	case strings.HasPrefix(name, "aiokafka"):
		return aiokafka
	case name == "kafkajs":
		return kafkaJS
	default:
		return anyClient
	}
}
