package drop

import (
	"net/url"

	"holdfast/internal/protocol/kafka"
)

// Filter selects producers by topic, user and client id. A nil field matches every value.
type Filter struct {
	Topic    *string          `json:"topic,omitempty"`
	User     *kafka.Principal `json:"user,omitempty"`
	ClientID *string          `json:"client_id,omitempty"`
}

// Selects reports whether the producer definitely matches the filter.
func (f Filter) Selects(w Writer) bool {
	return fits(f.Topic, w.Topic) && fits(f.User, w.User) && fits(f.ClientID, w.ClientID) && (f.ClientID == nil || !w.Others)
}

// maySelect reports whether the producer may match the filter. An unknown topic, user or client id matches any
// value.
func (f Filter) maySelect(w Writer) bool {
	return (w.Topic == "" || fits(f.Topic, w.Topic)) && (w.User == "" || fits(f.User, w.User)) && (w.Others || fits(f.ClientID, w.ClientID))
}

func fits[T comparable](wanted *T, value T) bool { return wanted == nil || *wanted == value }

// Query encodes the filter as URL query parameters.
func (f Filter) Query() url.Values {
	query := url.Values{}
	for key, value := range map[string]*string{"topic": f.Topic, "user": (*string)(f.User), "client_id": f.ClientID} {
		if value != nil {
			query.Set(key, *value)
		}
	}
	return query
}

// FilterOf decodes the URL query parameters that Filter.Query produces.
func FilterOf(query url.Values) Filter {
	given := func(key string) *string {
		if !query.Has(key) {
			return nil
		}
		return new(query.Get(key))
	}
	return Filter{Topic: given("topic"), User: (*kafka.Principal)(given("user")), ClientID: given("client_id")}
}
