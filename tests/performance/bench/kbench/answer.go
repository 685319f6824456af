package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerID is the id of every limit broker that clients see.
const brokerID = 1

// offered are the requests that a limit broker knows, with their versions.
var offered = []kmsg.ApiVersionsResponseApiKey{
	{ApiKey: int16(kmsg.Produce), MinVersion: 3, MaxVersion: 9},
	{ApiKey: int16(kmsg.Fetch), MinVersion: 4, MaxVersion: 11},
	{ApiKey: int16(kmsg.ListOffsets), MinVersion: 1, MaxVersion: 6},
	{ApiKey: int16(kmsg.Metadata), MinVersion: 0, MaxVersion: 9},
	{ApiKey: int16(kmsg.ApiVersions), MinVersion: 0, MaxVersion: 3},
	{ApiKey: int16(kmsg.InitProducerID), MinVersion: 0, MaxVersion: 3},
}

// respond answers every request but fetches. The answer waits for the append seq.
func (b *limitBroker) respond(request *buffer, req kmsg.Request) (resp kmsg.Response, seq int64, err error) {
	resp = req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	switch q := req.(type) {
	case *kmsg.ApiVersionsRequest:
		resp.(*kmsg.ApiVersionsResponse).ApiKeys = offered
	case *kmsg.MetadataRequest:
		b.describe(q, resp.(*kmsg.MetadataResponse))
	case *kmsg.InitProducerIDRequest:
		resp.(*kmsg.InitProducerIDResponse).ProducerID = time.Now().UnixNano() & 0xffffff
	case *kmsg.ListOffsetsRequest:
		err = b.listOffsets(q, resp.(*kmsg.ListOffsetsResponse))
	case *kmsg.ProduceRequest:
		seq, err = b.produce(request, q, resp.(*kmsg.ProduceResponse))
	default:
		err = fmt.Errorf("a limit broker does not answer %s", kmsg.NameForKey(req.Key()))
	}
	return resp, seq, err
}

// describe says that every topic exists, and is the one that there is.
func (b *limitBroker) describe(q *kmsg.MetadataRequest, s *kmsg.MetadataResponse) {
	self := kmsg.NewMetadataResponseBroker()
	self.NodeID, self.Host, self.Port = brokerID, "127.0.0.1", b.port
	s.Brokers, s.ControllerID = append(s.Brokers, self), brokerID
	for _, asked := range q.Topics {
		t := kmsg.NewMetadataResponseTopic()
		t.Topic = asked.Topic
		for i := range b.marks {
			p := kmsg.NewMetadataResponseTopicPartition()
			p.Partition, p.Leader, p.Replicas, p.ISR = int32(i), brokerID, []int32{brokerID}, []int32{brokerID}
			t.Partitions = append(t.Partitions, p)
		}
		s.Topics = append(s.Topics, t)
	}
}

func (b *limitBroker) mark(partition int32) (*mark, error) {
	if partition < 0 || int(partition) >= len(b.marks) {
		return nil, fmt.Errorf("there is no partition %d: the broker has %d", partition, len(b.marks))
	}
	return b.marks[partition], nil
}

// endOfPartition is the timestamp that asks for the end of a partition.
const endOfPartition = -1

func (b *limitBroker) listOffsets(q *kmsg.ListOffsetsRequest, s *kmsg.ListOffsetsResponse) error {
	for _, asked := range q.Topics {
		t := kmsg.NewListOffsetsResponseTopic()
		t.Topic = asked.Topic
		for _, p := range asked.Partitions {
			m, err := b.mark(p.Partition)
			if err != nil {
				return err
			}
			found := kmsg.NewListOffsetsResponseTopicPartition()
			found.Partition, found.Timestamp, found.Offset = p.Partition, -1, 0
			if p.Timestamp == endOfPartition {
				m.mu.Lock()
				found.Offset = m.visible.offset
				m.mu.Unlock()
			}
			t.Partitions = append(t.Partitions, found)
		}
		s.Topics = append(s.Topics, t)
	}
	return nil
}

// Where a record batch has its checksum, and what this covers.
const (
	batchChecksum = 17
	batchChecked  = 21
)

func (b *limitBroker) produce(request *buffer, q *kmsg.ProduceRequest, s *kmsg.ProduceResponse) (last int64, err error) {
	for _, asked := range q.Topics {
		t := kmsg.NewProduceResponseTopic()
		t.Topic = asked.Topic
		for _, p := range asked.Partitions {
			if _, err := b.mark(p.Partition); err != nil {
				return 0, err
			}
			if len(p.Records) < batchHeader ||
				crc32.Checksum(p.Records[batchChecked:], castagnoli) != binary.BigEndian.Uint32(p.Records[batchChecksum:]) {
				return 0, fmt.Errorf("a batch for partition %d has a wrong checksum", p.Partition)
			}
			stored := kmsg.NewProduceResponseTopicPartition()
			stored.Partition = p.Partition
			stored.BaseOffset, last = b.append(request, p.Partition, p.Records)
			t.Partitions = append(t.Partitions, stored)
		}
		s.Topics = append(s.Topics, t)
	}
	return last, nil
}
