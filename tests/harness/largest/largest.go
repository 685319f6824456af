// Package largest builds the largest requests of each kind that a broker reads.
package largest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/api"
)

// Request is one request, ready to be sent.
type Request struct {
	Name  string // Name has the kind, and the array that fills the request.
	Frame []byte // Frame begins with its length.
}

// Naming returns the request's bytes with the topic `to` in place of the first `from`, which has the same length. It
// shares them with r.Frame.
func (r Request) Naming(from, to string) [][]byte {
	before, after, found := bytes.Cut(r.Frame, []byte(from))
	if !found {
		return [][]byte{r.Frame}
	}
	return [][]byte{before, []byte(to), after}
}

// DescribeTopics returns a DescribeConfigs for the topics, with synonyms and documentation.
func DescribeTopics(topics []string) Request {
	q := wire.DescribeConfigsRequest{IncludeSynonyms: true, IncludeDocumentation: true}
	for _, name := range topics {
		q.Resources = append(q.Resources,
			wire.DescribeConfigsRequestResource{ResourceType: wire.ConfigResourceTypeTopic, ResourceName: name})
	}
	return Request{Name: "DescribeConfigs of topics", Frame: frameOf(&q, wire.MaxVersion(q.Key()))}
}

// EntriesInOneGiB is about the most entries that a broker with 1 GiB accepts in a request of this kind.
func EntriesInOneGiB(key kafka.APIKey) int {
	switch {
	case key == wire.KeyProduce:
		return 99_000
	case key == wire.KeyCreateTopics:
		return 12_000
	case api.ReservesResponse(&api.Conn{}, key):
		return 196_000
	}
	return math.MaxInt
}

// Requests returns one request for each array in the kind's schema. That array has as many short, distinct entries as
// the kind's size limit allows, at most entriesMax. The arrays around it have one entry, which names `topic`. A kind
// without arrays gets one small request. A request that can be told only to validate is told so.
func Requests(key kafka.APIKey, version int16, topic string, entriesMax int) []Request {
	frameMax, _ := wire.Limits(key)
	var all []Request
	for _, path := range arraysOf(reflect.TypeOf(wire.NewRequest(key)).Elem(), nil) {
		b := builder{key: key, version: version, topic: topic, path: path}
		const sample = 1000
		one, more := len(b.frame(1)), len(b.frame(1+sample))
		if more-one < 4*sample {
			continue // This version lacks the array, or its entries are too short to differ.
		}
		count := min((frameMax-one-binary.MaxVarintLen32)*sample/(more-one), entriesMax)
		all = append(all, Request{Name: fmt.Sprint(wire.Name(key), path), Frame: b.frame(count)})
	}
	if len(all) == 0 {
		all = append(all, Request{Name: wire.Name(key), Frame: builder{key: key, version: version, topic: topic}.frame(0)})
	}
	return all
}

// arraysOf returns the field names that lead to each array in a struct.
func arraysOf(t reflect.Type, prefix []string) (paths [][]string) {
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Type.Kind() != reflect.Slice || f.Type.Elem().Kind() == reflect.Uint8 {
			continue
		}
		path := append(slices.Clone(prefix), f.Name)
		paths = append(paths, path)
		if f.Type.Elem().Kind() == reflect.Struct {
			paths = append(paths, arraysOf(f.Type.Elem(), path)...)
		}
	}
	return paths
}

type builder struct {
	key     kafka.APIKey
	version int16
	topic   string
	path    []string
}

func (b builder) frame(count int) []byte {
	q := wire.NewRequest(b.key)
	v := reflect.ValueOf(q).Elem()
	fill(v, b.topic, 0)
	for depth, name := range b.path {
		array := v.FieldByName(name)
		if depth < len(b.path)-1 {
			array.Set(reflect.MakeSlice(array.Type(), 1, 1))
			v = array.Index(0)
			fill(v, b.topic, 0)
			continue
		}
		array.Set(reflect.MakeSlice(array.Type(), count, count))
		for i := range count {
			const fourDigits = 36 * 36 * 36
			fill(array.Index(i), strconv.FormatInt(int64(fourDigits+i%(35*fourDigits)), 36), i)
		}
	}
	return frameOf(q, b.version)
}

func frameOf(q wire.Request, version int16) []byte {
	frame := binary.BigEndian.AppendUint16(make([]byte, 4), uint16(q.Key()))
	frame = binary.BigEndian.AppendUint16(frame, uint16(version))
	frame = append(frame, 0, 0, 0, 1, 0, 0) // the correlation id, and an empty client id
	if wire.Flexible(q.Key(), version) {
		frame = append(frame, 0)
	}
	frame = q.Append(frame, version)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

// padding makes an entry long enough for the decoders that refuse many short ones.
var padding = make([]byte, 70)

// fill gives an entry its name and its partition, and sets the fields without which it would be refused at once.
func fill(v reflect.Value, name string, partition int) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(name)
	case reflect.Int32:
		v.SetInt(int64(partition))
	case reflect.Struct:
		for i := range v.NumField() {
			switch f, field := v.Field(i), v.Type().Field(i).Name; {
			case f.Kind() == reflect.String:
				f.SetString(name)
			case field == "Records", field == "MemberAssignment", field == "Metadata" && f.Kind() == reflect.Slice:
				f.SetBytes(padding)
			case f.Type() == reflect.TypeFor[[]wire.ProduceRequestTopicPartition]():
				f.Set(reflect.ValueOf([]wire.ProduceRequestTopicPartition{{Records: padding}}))
			case field == "Topic" && f.Kind() == reflect.Pointer:
				f.Set(reflect.ValueOf(&name))
			case field == "Partition" && f.CanInt():
				f.SetInt(int64(partition))
			case field == "ValidateOnly", field == "IncludeSynonyms", field == "IncludeDocumentation":
				f.SetBool(true)
			case field == "ResourceType" && f.CanInt():
				f.SetInt(int64(wire.ConfigResourceTypeGroupConfig))
			case field == "Acks", field == "NumPartitions", field == "ReplicationFactor":
				f.SetInt(1)
			}
		}
	default:
	}
}
