package config

import (
	"fmt"
	"strings"
)

// ClientJAAS returns the KafkaClient section of the JAAS file named in KAFKA_OPTS, formatted as a sasl.jaas.config
// value. It returns "" if there is no such file or section. Only s.Env and s.ReadFile are used.
func ClientJAAS(s Sources) (string, error) {
	file := ""
	for _, line := range s.Env {
		if options, ok := strings.CutPrefix(line, "KAFKA_OPTS="); ok {
			file = jaasFileIn(options)
		}
	}
	if file == "" {
		return "", nil
	}
	text, err := readText(s, file)
	if err != nil {
		return "", fmt.Errorf("read the JAAS file of KAFKA_OPTS: %w", err)
	}
	sections, err := parseJAASFile(text)
	if err != nil {
		return "", fmt.Errorf("JAAS file %s: %w", clip(file), err)
	}
	if len(sections["KafkaClient"]) == 0 {
		return "", nil
	}
	return sections["KafkaClient"][0].line(), nil
}
