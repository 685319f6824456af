package controller

import (
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// TopicNameMax is the longest name of a topic in bytes. With the partition's
// number it has to be a directory's name.
const TopicNameMax = 249

// ValidateTopicName refuses a name that no topic may have. The error is an
// *Error.
func ValidateTopicName(name string) error {
	if e := checkTopicName(name); e != nil {
		return e
	}
	return nil
}

// ValidateNewTopicName refuses a name that no new topic may have: what ValidateTopicName
// refuses, and the metadata log's in every spelling, because a data directory may be moved
// to a file system that ignores case. The error is an *Error.
func ValidateNewTopicName(name string) error {
	if e := checkNewTopicName(name); e != nil {
		return e
	}
	return nil
}

func checkNewTopicName(name string) *Error {
	if strings.EqualFold(name, kafka.MetadataTopic) {
		return refuse(kafka.ErrInvalidTopicException, "%s is reserved for the metadata log: a topic cannot have this name", name)
	}
	return checkTopicName(name)
}

func checkTopicName(name string) *Error {
	const code = kafka.ErrInvalidTopicException
	switch {
	case name == "":
		return refuse(code, "a topic needs a name")
	case name == "." || name == "..":
		return refuse(code, "%q cannot be the name of a topic", name)
	case len(name) > TopicNameMax:
		return refuse(code, "the name has %d characters, at most %d are allowed", len(name), TopicNameMax)
	}
	for _, c := range []byte(name) {
		if !isNameByte(c) {
			return refuse(code, "%q has a character other than letters, digits, '.', '_' and '-'", clip(name))
		}
	}
	return nil
}

func isNameByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-'
}

// checkDirectory refuses a name whose partitions would lie in the directories of another
// topic.
func (n *naming) checkDirectory(image *meta.Image, name string) *Error {
	if !n.ignoresCase {
		return nil
	}
	if n.lower == nil {
		n.lower = map[string]string{}
		for _, t := range image.Topics() {
			n.lower[strings.ToLower(t.Name)] = t.Name
		}
		for made := range n.taken {
			n.lower[strings.ToLower(made)] = made
		}
	}
	if other, ok := n.lower[strings.ToLower(name)]; ok {
		return refuse(kafka.ErrInvalidTopicException, "%s and the topic %s differ only in case, and this file system would store both in the same directory", name, other)
	}
	return nil
}
