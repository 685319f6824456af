package txns

import (
	"fmt"

	"holdfast/internal/ops/display"
)

// Choice is how a command line names a transaction.
type Choice struct {
	ID       string
	Producer int64 // -1: any
	Epoch    int16 // -1: any
}

func (c Choice) String() string {
	if c.ID != "" {
		return "transaction " + display.Clean(c.ID)
	}
	return fmt.Sprintf("transaction of producer %d", c.Producer)
}

func (c Choice) takes(t *Transaction) bool {
	return (c.ID == "" || t.ID == c.ID) && (c.Producer < 0 || t.Producer == c.Producer) && (c.Epoch < 0 || t.Epoch == c.Epoch)
}
