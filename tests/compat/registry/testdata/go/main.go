// Command go does the jobs of package registry with Confluent's serializers for Go.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type job struct {
	Registry, Topic, Message, Value string
	Schema                          schemaregistry.SchemaInfo
	Registers, InHeader             bool
	Descriptors, Payload, Header    []byte
}

type result struct {
	Value, Error    string
	Payload, Header []byte
}

type Customer struct {
	Name string `avro:"name" json:"name"`
}

type Order struct {
	ID       int32    `avro:"id" json:"id"`
	Customer Customer `avro:"customer" json:"customer"`
}

func main() {
	var jobs []job
	check(json.NewDecoder(os.Stdin).Decode(&jobs))
	var results []result
	for _, j := range jobs {
		do := j.write
		if j.Payload != nil {
			do = j.read
		}
		r, err := do(must(schemaregistry.NewClient(schemaregistry.NewConfig(j.Registry))))
		if err != nil {
			r.Error = err.Error()
		}
		results = append(results, r)
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func (j job) newMessage(_, name string) (any, error) {
	var set descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(j.Descriptors, &set))
	kind, err := dynamicpb.NewTypes(must(protodesc.NewFiles(&set))).FindMessageByName(protoreflect.FullName(name))
	if err != nil {
		return nil, err
	}
	return kind.New().Interface(), nil
}

func (j job) write(client schemaregistry.Client) (r result, err error) {
	conf := *serde.NewSerializerConfig()
	conf.AutoRegisterSchemas = j.Registers
	var value any = &Order{}
	if j.Message != "" {
		value = must(j.newMessage("", j.Message))
		check(protojson.Unmarshal([]byte(j.Value), value.(proto.Message)))
	} else {
		check(json.Unmarshal([]byte(j.Value), value))
	}
	if j.Message == "" && (len(j.Schema.References) > 0 || !j.Registers) { // else the serializer derives a schema from the struct
		find := client.GetID
		if j.Registers {
			find = client.Register
		}
		if _, err := find(j.Topic+"-value", j.Schema, false); err != nil {
			return r, err
		}
		conf.AutoRegisterSchemas, conf.UseLatestVersion = false, true
	}
	serializer, base := j.serializer(client, conf)
	if j.InHeader {
		base.SchemaIDSerializer = serde.HeaderSchemaIDSerializer
	}
	headers, payload, err := serializer.SerializeWithHeaders(j.Topic, value)
	r.Payload = payload
	if len(headers) > 0 {
		r.Header = headers[0].Value
	}
	return r, err
}

func (j job) serializer(client schemaregistry.Client, conf serde.SerializerConfig) (serde.Serializer, *serde.BaseSerializer) {
	switch j.Schema.SchemaType {
	case "AVRO":
		s := must(avrov2.NewSerializer(client, serde.ValueSerde, &avrov2.SerializerConfig{SerializerConfig: conf}))
		return s, &s.BaseSerializer
	case "JSON":
		s := must(jsonschema.NewSerializer(client, serde.ValueSerde,
			&jsonschema.SerializerConfig{SerializerConfig: conf, EnableValidation: true}))
		return s, &s.BaseSerializer
	}
	s := must(protobuf.NewSerializer(client, serde.ValueSerde, &protobuf.SerializerConfig{SerializerConfig: conf}))
	return s, &s.BaseSerializer
}

func (j job) read(client schemaregistry.Client) (result, error) {
	var headers []kafka.Header
	if j.Header != nil {
		headers = []kafka.Header{{Key: serde.ValueSchemaIDHeader, Value: j.Header}}
	}
	var d serde.Deserializer
	switch j.Schema.SchemaType {
	case "AVRO":
		d = must(avrov2.NewDeserializer(client, serde.ValueSerde, avrov2.NewDeserializerConfig()))
	case "JSON":
		d = must(jsonschema.NewDeserializer(client, serde.ValueSerde, &jsonschema.DeserializerConfig{EnableValidation: true}))
	default:
		return j.readMessage(client, headers)
	}
	var order Order
	err := d.DeserializeWithHeadersInto(j.Topic, headers, j.Payload, &order)
	return result{Value: string(must(json.Marshal(order)))}, err
}

// readMessage has the registry's schema choose the type.
func (j job) readMessage(client schemaregistry.Client, headers []kafka.Header) (r result, _ error) {
	defer func() {
		if cause := recover(); cause != nil { // the deserializer does not check message indexes
			r.Error = fmt.Sprint(cause)
		}
	}()
	d := must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
	d.MessageFactory = j.newMessage
	value, err := d.DeserializeWithHeaders(j.Topic, headers, j.Payload)
	message, _ := value.(proto.Message)
	text, failure := protojson.Marshal(message)
	return result{Value: string(text)}, errors.Join(err, failure)
}
