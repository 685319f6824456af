package decodetest

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// Sample is a value with its schema id in front.
type Sample struct {
	Format  string // as decode.Format
	Subject string
	ID      uint32
	Message string
	Value   []byte
	JSON    string // what it decodes to
}

// Samples are an order in Avro, one in Protobuf and one in JSON. The first two have a reference, and hold a long and a
// decimal whose digits are not in their bytes, and do not fit into a float.
func Samples() []Sample {
	const unscaled = "\x09\x06\xb1\x4e\x9f\x81\x2f\x36\x6c\x39" // nine bytes, behind their length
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

// Framed puts a schema id in front of a payload.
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
