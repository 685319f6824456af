package txns

import (
	"fmt"

	"holdfast/internal/ops/display"
)

// Selector selects transactions by transactional id, or by producer id and epoch, as given on the command line.
type Selector struct {
	ID       string
	Producer int64 // Producer is the producer id, or -1 for any.
	Epoch    int16 // Epoch is the producer epoch, or -1 for any.
}

func (c Selector) String() string {
	if c.ID != "" {
		return "transaction " + display.Clean(c.ID)
	}
	return fmt.Sprintf("transaction of producer %d", c.Producer)
}

func (c Selector) matches(t *Transaction) bool {
	return (c.ID == "" || t.ID == c.ID) && (c.Producer < 0 || t.Producer == c.Producer) && (c.Epoch < 0 || t.Epoch == c.Epoch)
}
