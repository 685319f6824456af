package mirrorclient

import "github.com/twmb/franz-go/pkg/kgo"

// FromClient returns a Source that sends its requests through an existing client, with that client's credentials.
// The Source must not be used to create a Reader, and the caller closes the client.
func FromClient(client *kgo.Client) *Source { return &Source{client: client} }
