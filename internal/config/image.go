package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// ImageSettings is the configuration file of the container image. It binds all interfaces, because 127.0.0.1 is
// unreachable from outside a container. A broker whose file has exactly these settings treats them as defaults that
// no operator chose, and inspects the mounted files and volumes.
const ImageSettings = `log.dirs=` + ImageData + `
listeners=PLAINTEXT://:9092
admin.listen=:9644
`

// These constants are the user id and the paths that are built into the container image.
const (
	ImageUser = 65532
	ImageData = "/var/lib/holdfast"
	// ImageSecret is the file in which a standalone broker stores a generated broker secret, so that commands run
	// in the same container can authenticate.
	ImageSecret = "/run/holdfast-image/broker.secret"
)

// KafkaDataDirs returns the data directories that Kafka's container images and their examples use.
func KafkaDataDirs() []string {
	return []string{"/var/lib/kafka/data", "/bitnami/kafka/data", "/tmp/kraft-combined-logs", "/tmp/kafka-logs"}
}

const (
	imageOrigin = "the image"
	// mountedSettings is the properties file that the apache/kafka image reads. Environment variables override this
	// file.
	mountedSettings = "/mnt/shared/config/server.properties"
)

func isImage(file []Setting) bool { return isExactly(file, ImageSettings) || isCompat(file) }

func isExactly(file []Setting, settings string) bool {
	own, _ := ParseProperties([]byte(settings)) // The input is a constant that always parses.
	return slices.EqualFunc(file, own, func(a, b Setting) bool { return a.Key == b.Key && a.Value == b.Value })
}

// fileInImage returns the settings of the configuration file. In the container image, it appends the settings of
// any server.properties that was mounted for Kafka's image. A mounted file may require TLS or authentication, so a
// file that cannot be used is an error and is never ignored.
func fileInImage(s Sources) ([]Setting, *ValueError) {
	if !isImage(s.File) {
		return s.File, nil
	}
	file := slices.Clone(s.File)
	for i := range file {
		file[i].Origin = imageOrigin
	}
	for _, name := range bitnamiFiles("server.properties") {
		if _, err := readText(s, name); !errors.Is(err, fs.ErrNotExist) {
			return nil, &ValueError{Key: name,
				Cause: "it is not read here; mount it at " + mountedSettings + " instead, where variables outrank it"}
		}
	}
	var names []string
	if _, err := readText(s, mountedSettings); !errors.Is(err, fs.ErrNotExist) {
		names = append(names, mountedSettings)
	}
	for _, line := range s.Env {
		if name, ok := strings.CutPrefix(line, propertiesVariable+"="); ok && isCompat(s.File) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		mounted, unread := readMounted(s, name)
		if unread != nil {
			return nil, unread
		}
		file = append(file, mounted...)
	}
	return file, nil
}

func readMounted(s Sources, name string) ([]Setting, *ValueError) {
	text, err := readText(s, name)
	if err != nil {
		return nil, &ValueError{Key: name, Cause: cannotRead(err)}
	}
	mounted, err := ParseProperties([]byte(text))
	if err != nil {
		return nil, &ValueError{Key: name, Cause: err.Error()}
	}
	for i := range mounted {
		mounted[i].Origin = name + ":" + strings.TrimPrefix(mounted[i].Origin, "line ")
	}
	return mounted, nil
}

// dirContent says whether a candidate data directory holds no data, Holdfast's data or Kafka's data.
type dirContent uint8

const (
	noData dirContent = iota
	ownData
	kafkaData
)

// contentOf classifies a directory by its meta.properties. If that file exists but is unreadable, the directory
// counts as holding Holdfast's data only if it may be on a mounted volume.
func (x *script) contentOf(dir string) dirContent {
	text, err := readText(x.sources, path.Join(dir, "meta.properties"))
	switch {
	case errors.Is(err, fs.ErrNotExist), err != nil && !x.onVolume(dir):
		return noData
	case strings.Contains(text, "version=") && !strings.Contains(text, "holdfast."):
		return kafkaData
	}
	return ownData
}

func (x *script) onVolume(dir string) bool {
	return x.sources.OnVolume != nil && x.sources.OnVolume(dir)
}

// chooseDirectory selects the data directory of a broker in the container image, so that a volume mounted for Kafka
// is used. It records an error if the broker would start in an empty directory while its data is in another
// directory.
func (x *script) chooseDirectory() {
	if !isImage(x.sources.File) {
		return
	}
	key := "log.dirs"
	if strings.TrimSpace(x.settings.static[key]) == "" && x.settings.static["log.dir"] != "" {
		key = "log.dir"
	}
	dirs := splitList(x.settings.static[key])
	if len(dirs) > 1 {
		return // Multiple directories are rejected later, when all settings are validated.
	}
	places := append([]string{ImageData}, KafkaDataDirs()...)
	holding := func(c dirContent) []string {
		return slices.DeleteFunc(slices.Clone(places), func(dir string) bool { return x.contentOf(dir) != c })
	}
	own := holding(ownData)
	if len(dirs) == 1 && x.origins[key] != imageOrigin {
		x.checkDirectory(key, dirs[0], own)
		return
	}
	kafkas, volume := holding(kafkaData), slices.IndexFunc(places, x.onVolume)
	switch {
	case len(own) > 1 && own[0] != ImageData:
		x.refuse(key, fmt.Sprintf("both %s and %s hold a broker's data; name the right one in KAFKA_LOG_DIRS", own[0], own[1]))
	case len(own) > 0:
		x.set(key, own[0], imageOrigin)
	case len(kafkas) > 0:
		x.refuse(key, kafkas[0]+kafkaDataMessage)
	default:
		x.set(key, places[max(volume, 0)], imageOrigin)
		x.refuseMovedVolume(key, places[max(volume, 0)])
	}
}

const kafkaDataMessage = " holds the data of Apache Kafka, which Holdfast cannot open; nothing was changed. Mount a new volume in " +
	"its place, and copy the topics that you need from a running Kafka with `holdfast mirror create`"

// checkDirectory records an error if the explicitly configured data directory `dir` holds Kafka's data, or is empty
// while Holdfast's data is elsewhere. `own` lists the standard locations that hold Holdfast's data.
func (x *script) checkDirectory(key, dir string, own []string) {
	switch c := x.contentOf(dir); {
	case c == kafkaData:
		x.refuse(key, clip(dir)+kafkaDataMessage)
	case c == noData && len(own) > 0:
		x.refuse(key, fmt.Sprintf(
			"%s is empty, and a broker's data is in %s; name that directory, or unmount it to start without its records",
			clip(dir), own[0]))
	case c == noData:
		x.refuseMovedVolume(key, dir)
	}
}

// refuseMovedVolume records an error if it finds a broker's data on a volume that was previously mounted at a
// different depth. For example, data written to a volume at /bitnami appears in /bitnami/kafka/kafka/data once the
// volume is mounted at /bitnami/kafka.
func (x *script) refuseMovedVolume(key, dir string) {
	below := []string{""}
	for _, place := range append(KafkaDataDirs(), ImageData, dir) {
		names := strings.Split(strings.Trim(place, "/"), "/")
		for i := 1; i < len(names); i++ {
			below = append(below, path.Join(names[i:]...))
		}
	}
	for mount := path.Clean(dir); mount != path.Dir(mount); mount = path.Dir(mount) {
		for _, rest := range below {
			found := path.Join(mount, rest)
			if text, _ := readText(x.sources, path.Join(found, "meta.properties")); strings.Contains(text, "holdfast.") {
				x.refuse(key, fmt.Sprintf("%s is empty, and a broker's data is in %s; mount its volume where it was before, or name "+
					"that directory in KAFKA_LOG_DIRS", clip(dir), clip(found)))
				return
			}
		}
	}
}
