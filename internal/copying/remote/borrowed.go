package remote

import "github.com/twmb/franz-go/pkg/kgo"

// Over asks with the client of a command, and so with that one's login. It makes no Reader, and the caller closes the client.
func Over(client *kgo.Client) *Source { return &Source{client: client} }
