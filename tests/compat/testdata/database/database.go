package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

type database struct{}

func (database) Write(line []byte) (int, error) {
	square, err := strconv.Atoi(strings.TrimSpace(string(line)))
	if err != nil {
		return 0, err
	}
	if square%2500 == 0 && os.Getenv("FIXED") == "" {
		fmt.Fprintln(os.Stderr, "poison", square)
		if square%10000 == 0 {
			os.Exit(1)
		}
		panic("a bug")
	}
	rows, err := os.OpenFile(os.Getenv("DATABASE"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		fmt.Fprintln(os.Stderr, "refused", square)
		return 0, err
	}
	defer rows.Close()
	return rows.Write(line)
}
