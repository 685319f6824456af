package recordpages

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/produce"
)

// writePage is the data of the "write" template, the form that produces a record.
type writePage struct {
	url.Values
	Records string // Records is the URL of the topic's record list.
	Last    int    // Last is the topic's highest partition number.
	Problem *console.Problem
	Schemas topicSchemas
	// Unknown is true if the record may have been stored despite the error.
	Unknown bool
	// KeyWarning says that the topic's keys do not match the partitioner. The form then offers to write anyway.
	KeyWarning string
}

func (p *pages) showForm(r *console.Request, data writePage, status int) error {
	topic, err := openTopic(r)
	// After a failed produce, showing the user's input and that failure matters more than this error.
	if err != nil && data.Problem == nil && data.KeyWarning == "" {
		return err
	}
	if err == nil {
		data.Last = len(topic.Partitions) - 1
	}
	if data.Schemas = p.topicSchemas(r, r.PathValue("topic")); data.Values == nil {
		data.Values = withSchemasSelected(data.Schemas)
	}
	data.Records = recordsURL(r.PathValue("topic"))
	return r.Render(console.Page{Topic: r.PathValue("topic"), Template: "write", Data: data, Status: status})
}

func (p *pages) writeForm(r *console.Request) error { return p.showForm(r, writePage{}, http.StatusOK) }

func (p *pages) write(r *console.Request) error {
	if !r.PostForm.Has("value") {
		return failure.Usagef("the form has no value, and nothing was written")
	}
	partitioner, err := produce.ParsePartitioner(r.PostForm.Get("partitioner"))
	if err != nil {
		return err
	}
	record, err := recordOf(r.PostForm)
	if err == nil {
		err = p.encodeParts(r, record)
	}
	var w plan.Write
	if err == nil {
		w, err = plan.WriteRecord(r.Context(), r.Conn, plan.WriteRequest{Topic: r.PathValue("topic"), Partition: record.Partition,
			Partitioner: partitioner, HasKey: record.Key != nil})
	}
	if w.KeyWarning != "" && !r.PostForm.Has("anyway") {
		return p.showForm(r, writePage{Values: r.PostForm, KeyWarning: w.KeyWarning}, http.StatusUnprocessableEntity)
	}
	if err == nil {
		err = w.Apply(r.Context(), record)
	}
	if err != nil {
		problem := console.Explain(err)
		return p.showForm(r, writePage{Values: r.PostForm, Problem: &problem, Unknown: errors.Is(err, produce.ErrUnknownOutcome)},
			http.StatusUnprocessableEntity)
	}
	// A user without read permission is sent back to the form. The record's page would deny access, which would
	// look like a failed write.
	notice := fmt.Sprintf("The record was acknowledged: partition %d, offset %d.", record.Partition, record.Offset)
	if !mayRead(r) {
		return r.Redirect(recordsURL(record.Topic)+"/write", notice)
	}
	return r.Redirect(recordURL(record.Topic, record.Partition, record.Offset), notice)
}

func mayRead(r *console.Request) bool {
	topic, err := openTopic(r)
	return err == nil && topic.MayRead()
}

// recordOf builds the record to produce from the submitted form.
func recordOf(form url.Values) (r *kgo.Record, err error) {
	r = &kgo.Record{}
	if r.Partition, err = parsePartition(form.Get("partition")); err != nil {
		return nil, err
	}
	if form.Get("key") != "" {
		if r.Key, err = parseBytes("key", form.Get("key"), form.Get("key-as")); err != nil {
			return nil, err
		}
	}
	if r.Value, err = parseBytes("value", form.Get("value"), form.Get("value-as")); err != nil {
		return nil, err
	}
	r.Headers, err = parseHeaders(form.Get("headers"))
	return r, err
}

// parseHeaders parses one header from each line that is not blank, and drops the white space around its name and value.
func parseHeaders(lines string) (headers []kgo.RecordHeader, _ error) {
	for _, text := range dialog.Lines(lines) {
		h, ok := produce.ParseHeader(strings.TrimSpace(text))
		if !ok {
			return nil, failure.Usagef("%q is not a header; expected NAME:VALUE", text)
		}
		// bytes.TrimSpace returns nil for a blank value, and nil would be stored as null.
		value := append([]byte{}, bytes.TrimSpace(h.Value)...)
		headers = append(headers, kgo.RecordHeader{Key: strings.TrimSpace(h.Key), Value: value})
	}
	return headers, nil
}

// parsePartition parses the partition to write to. It returns -1 for an empty field, which lets the key choose.
func parsePartition(text string) (int32, error) {
	if text = strings.TrimSpace(text); text == "" {
		return -1, nil
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, failure.Usagef("%q is not the number of a partition", text)
	}
	return int32(n), nil
}

// parseBytes converts the text of a form field to bytes. `as` is the format: text, JSON, hex or tombstone.
// JSON for a schema is returned as text, and is encoded by encodeParts.
func parseBytes(field, text, as string) ([]byte, error) {
	b := []byte(withLF(text)) // Browsers submit each line break as CRLF.
	switch {
	case as == "" || as == viewText || as == asSchema:
		return b, nil
	case as == viewJSON:
		if err := json.Unmarshal(b, new(json.RawMessage)); err != nil {
			return nil, failure.Usagef("the %s is not JSON: %v", field, err)
		}
		return b, nil
	case as == viewHex:
		b, err := hex.AppendDecode([]byte{}, []byte(strings.TrimPrefix(strings.Join(strings.Fields(text), ""), "0x")))
		if err != nil {
			return nil, failure.Usagef("the %s is not hex; expected pairs of digits, such as 00 ff 1a", field)
		}
		return b, nil
	case as == "tombstone" && field == "value" && text == "":
		return nil, nil
	case as == "tombstone" && field == "value":
		return nil, failure.Usagef("a tombstone has no value; empty the field, or choose another format")
	}
	return nil, failure.Usagef("%q is not a format of a %s", as, field)
}
