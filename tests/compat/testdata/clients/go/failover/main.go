// Command failover runs a producer, a consumer and a copier through failovers: see ../../README.md.
// Its argument is "franz-go" or "sarama".
package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"holdfast.test/clients/proto"
)

const (
	source     = "app-source"
	rack       = "rack-2"
	partitions = int32(3)
	interval   = time.Second
)

var (
	brokers = strings.Split(os.Getenv("ADDR"), ",")
	login   = proto.Login{Mechanism: "SCRAM-SHA-512", User: "app", Password: os.Getenv("PASSWORD"), CA: os.Getenv("CA")}
)

func main() {
	roles := map[string]map[string]func(name string) error{
		"franz-go": {"producer": franzProduce, "consumer": franzConsume, "copier": franzCopy},
		"sarama":   {"producer": saramaProduce, "consumer": saramaConsume, "copier": saramaCopy},
	}
	for role, run := range roles[os.Args[1]] {
		go func() {
			for ; ; time.Sleep(time.Second) {
				fmt.Println("failed", role, run(os.Getenv("NAME")+"-"+role))
			}
		}()
	}
	select {}
}

func report(role string, partition int32, value []byte) {
	fmt.Println(role, partition, string(value), time.Now().UnixMilli())
}

func produce(send func(partition int32, value []byte) error) error {
	for ; ; time.Sleep(interval) {
		value := fmt.Append(nil, time.Now().UnixMilli())
		for partition := range partitions {
			if err := send(partition, value); err != nil {
				return err
			}
			report("producer", partition, value)
		}
	}
}
