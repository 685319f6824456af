package api

import (
	"encoding/binary"
	"fmt"
	"slices"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// configsAnswer is a DescribeConfigs response that describes each resource only while it encodes it. As structures,
// the settings of a topic take several times the memory of their encoding.
type configsAnswer struct {
	wire.DescribeConfigsResponse // It has no resources.

	count    int
	describe func(i int) wire.DescribeConfigsResponseResource
	size     int // size is the length of the encoded resources, or 0 if it was not measured.
	// encoded holds the resources as measure has encoded them, or is nil if they were too large to keep.
	encoded [][]byte
}

// measuredFrom is the least number of resources whose response is measured before it is built.
const measuredFrom = 32

// describeWithin returns the answer to q. If that would not fit into the memory for responses, it refuses every resource.
func (a *API) describeWithin(r *Request, q *wire.DescribeConfigsRequest) *configsAnswer {
	out := &configsAnswer{DescribeConfigsResponse: wire.NewDescribeConfigsResponse(), count: len(q.Resources)}
	out.describe = func(i int) wire.DescribeConfigsResponseResource { return a.describeResource(r, q, &q.Resources[i]) }
	if out.count < measuredFrom || r.Reserved == 0 {
		return out
	}
	if !out.measure(r.Header.Version, r.ResponseMax, r.Reserved/2) {
		a.fail(r)
		why := fmt.Sprintf("the response would exceed %s: describe fewer resources at once", units.Size(r.ResponseMax))
		out.describe = func(i int) wire.DescribeConfigsResponseResource {
			return wire.DescribeConfigsResponseResource{ErrorCode: int16(kafka.ErrInvalidRequest), ErrorMessage: &why,
				ResourceType: q.Resources[i].ResourceType, ResourceName: q.Resources[i].ResourceName}
		}
		out.measure(r.Header.Version, replyMax, 0)
	}
	return out
}

// measure sets m.size. It gives up and returns false when the size exceeds `most`. Up to a size of `keep`, it
// keeps the encoded resources, which saves describing them again.
func (m *configsAnswer) measure(version int16, most, keep int64) bool {
	var scratch, encoded []byte
	m.size, m.encoded = 0, nil
	for i := 0; i < m.count && int64(m.size) <= most; i++ {
		scratch, encoded = m.encodeOne(scratch, i, version)
		m.size += len(encoded)
		if int64(m.size) <= keep {
			m.encoded = append(m.encoded, slices.Clone(encoded))
		} else {
			m.encoded = nil
		}
	}
	return int64(m.size) <= most
}

// encodeOne encodes a response with only resource i into `scratch`, and returns that and the resource's part of it.
func (m *configsAnswer) encodeOne(scratch []byte, i int, version int16) (whole, resource []byte) {
	one := wire.DescribeConfigsResponse{Resources: []wire.DescribeConfigsResponseResource{m.describe(i)}}
	translate(&one, version)
	whole = one.Append(scratch[:0], version)
	if wire.Flexible(wire.KeyDescribeConfigs, version) {
		return whole, whole[4+1 : len(whole)-1] // between the throttle time with the count, and the tags
	}
	return whole, whole[4+4:]
}

// Append implements wire.Message.
func (m *configsAnswer) Append(dst []byte, version int16) []byte {
	const envelope = 16 // the throttle time, the count and the tags
	flexible := wire.Flexible(wire.KeyDescribeConfigs, version)
	dst = binary.BigEndian.AppendUint32(slices.Grow(dst, m.size+envelope), uint32(m.ThrottleMillis))
	if flexible {
		dst = bin.AppendUvarint(dst, uint32(m.count+1))
	} else {
		dst = binary.BigEndian.AppendUint32(dst, uint32(m.count))
	}
	var scratch, encoded []byte
	for i := range m.count {
		if m.encoded != nil {
			encoded = m.encoded[i]
		} else {
			scratch, encoded = m.encodeOne(scratch, i, version)
		}
		dst = append(dst, encoded...)
	}
	if flexible {
		dst = append(dst, 0)
	}
	return dst
}
