package command

import (
	"fmt"
)

func Offset(o int64) string {
	if o < 0 {
		return "?"
	}
	return fmt.Sprint(o)
}
