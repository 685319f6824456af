package decodetest

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// Sample is an encoded record value, prefixed with its schema id, together with the expected decoding.
type Sample struct {
	Format  string // Format is a decode.Format value.
	Subject string
	ID      uint32
	Message string
	Value   []byte
	JSON    string // JSON is the expected result of decoding Value.
}

// Samples returns one sample order each in Avro, Protobuf and JSON. The Avro and Protobuf schemas have a reference.
// Those two samples contain a long and a decimal that are too precise for a float, and whose digits do not appear
// in the raw bytes.
func Samples() []Sample {
	const unscaled = "\x09\x06\xb1\x4e\x9f\x81\x2f\x36\x6c\x39" // This is a length byte followed by nine bytes.
	return []Sample{
		{Format: "Avro", Subject: "avro-value", ID: 2, Message: "shop.Order",
			Value: Framed(2, "\x82\x80\x80\x80\x80\x80\x80\x20"+"\x06Ada"+"\x12"+unscaled[1:]),
			JSON:  `{"id":9007199254740993,"customer":{"name":"Ada"},"total":"1234567890123456789.05"}`},
		{Format: "Protobuf", Subject: "protobuf-value", ID: 4, Message: "shop.Order",
			Value: Framed(4, "\x00"+"\x08\x83\x80\x80\x80\x80\x80\x80\x10"+"\x12\x07\x0a\x05Grace"+"\x1a\x0d\x0a"+unscaled+"\x18\x03"),
			JSON:  `{"id":"9007199254740995","customer":{"name":"Grace"},"total":"123456789012345678.905"}`},
		{Format: "JSON", Subject: "json-value", ID: 5,
			Value: Framed(5, `{"id": 9007199254740997, "customer": {"name": "Edsger"}}`),
			JSON:  `{"id":9007199254740997,"customer":{"name":"Edsger"}}`},
	}
}

// Framed prefixes a payload with the magic byte and a schema id.
func Framed(id uint32, payload string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, id), payload...)
}

func seed(r *srfake.Registry) {
	r.SeedSchema("avro-customer", 1, 1, sr.Schema{
		Schema: `{"type":"record","name":"Customer","namespace":"shop","fields":[{"name":"name","type":"string"}]}`})
	r.SeedSchema("avro-value", 1, 2, sr.Schema{
		References: []sr.SchemaReference{{Name: "shop.Customer", Subject: "avro-customer", Version: 1}},
		Schema: `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},
			{"name":"customer","type":"Customer"},
			{"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}}]}`})
	r.SeedSchema("protobuf-customer", 1, 3, sr.Schema{Type: sr.TypeProtobuf,
		Schema: `syntax = "proto3"; package shop; message Customer { string name = 1; }`})
	r.SeedSchema("protobuf-value", 1, 4, sr.Schema{Type: sr.TypeProtobuf,
		References: []sr.SchemaReference{{Name: "customer.proto", Subject: "protobuf-customer", Version: 1}},
		Schema: `syntax = "proto3"; package shop; import "customer.proto"; import "confluent/type/decimal.proto";
			message Order { int64 id = 1; Customer customer = 2; confluent.type.Decimal total = 3; }`})
	r.SeedSchema("json-value", 1, 5, sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"object"}`})
}
