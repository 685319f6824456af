// Command clients writes numbered records with franz-go or sarama until a file appears, and then reads them back.
// Its arguments are LIBRARY BROKERS TOPIC KEYTAB STOP-FILE. It logs in as alice with the library's own GSSAPI.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
)

const user, realm = "alice", "EXAMPLE.COM"

// library writes one record and waits for its acknowledgement, or reads the next record.
type library struct {
	write func(value string) error
	read  func() string
}

func main() {
	open := map[string]func([]string, string, string) library{"franz-go": openFranz, "sarama": openSarama}[os.Args[1]]
	l := open(strings.Split(os.Args[2], ","), os.Args[3], os.Args[4])
	written := 0
	for ; !exists(os.Args[5]); written++ {
		if err := l.write(strconv.Itoa(written)); err != nil {
			log.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
	}
	for next := 0; next < written; {
		switch got := must(strconv.Atoi(l.read())); {
		case got > next:
			log.Fatalf("record %d is missing", next)
		case got == next: // A smaller number is a retry of sarama, which is not idempotent by default.
			next++
		}
	}
	fmt.Printf("wrote and read %d records\n", written)
}

func openFranz(brokers []string, topic, keys string) library {
	login := client.NewWithKeytab(user, realm, must(keytab.Load(keys)), must(config.Load(os.Getenv("KRB5_CONFIG"))),
		client.DisablePAFXFAST(true))
	c := must(kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic),
		kgo.SASL(kerberos.Auth{Client: login, Service: "kafka", PersistAfterAuth: true}.AsMechanism())))
	return library{
		write: func(value string) error {
			return c.ProduceSync(context.Background(), kgo.StringRecord(value)).FirstErr()
		},
		read: func() string {
			for {
				if records := c.PollRecords(context.Background(), 1).Records(); len(records) > 0 {
					return string(records[0].Value)
				}
			}
		},
	}
}

func openSarama(brokers []string, topic, keys string) library {
	c := sarama.NewConfig()
	c.Net.SASL.Enable, c.Net.SASL.Mechanism = true, sarama.SASLTypeGSSAPI
	c.Net.SASL.GSSAPI = sarama.GSSAPIConfig{AuthType: sarama.KRB5_KEYTAB_AUTH, KeyTabPath: keys, ServiceName: "kafka",
		KerberosConfigPath: os.Getenv("KRB5_CONFIG"), Username: user, Realm: realm, DisablePAFXFAST: true}
	c.Producer.RequiredAcks, c.Producer.Return.Successes = sarama.WaitForAll, true
	c.Producer.Retry.Max, c.Producer.Retry.Backoff = 200, 500*time.Millisecond
	producer := must(sarama.NewSyncProducer(brokers, c))
	consumer := must(must(sarama.NewConsumer(brokers, c)).ConsumePartition(topic, 0, sarama.OffsetOldest))
	return library{
		write: func(value string) error {
			_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
			return err
		},
		read: func() string { return string((<-consumer.Messages()).Value) },
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
