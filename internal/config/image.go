package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// ImageSettings is the configuration file of the container image. In a container, 127.0.0.1 would be heard by
// nobody. A broker that is given exactly these settings knows that nobody chose them, and looks at what is mounted.
const ImageSettings = `log.dirs=` + ImageData + `
listeners=PLAINTEXT://:9092
admin.listen=:9644
`

// What the image has.
const (
	ImageUser = 65532
	ImageData = "/var/lib/holdfast"
	// ImageSecret is where a broker that is alone draws its secret, so that commands in its container can log in.
	ImageSecret = "/run/holdfast-image/broker.secret"
)

// KafkaDataDirs are where the images of Kafka, and the examples for them, keep data.
func KafkaDataDirs() []string {
	return []string{"/var/lib/kafka/data", "/bitnami/kafka/data", "/tmp/kraft-combined-logs", "/tmp/kafka-logs"}
}

const (
	imageOrigin = "the image"
	// mountedSettings is the file that apache/kafka reads below its variables.
	mountedSettings = "/mnt/shared/config/server.properties"
)

func isImage(file []Setting) bool { return isExactly(file, ImageSettings) || isCompat(file) }

func isExactly(file []Setting, settings string) bool {
	own, _ := ParseProperties([]byte(settings)) // a constant
	return slices.EqualFunc(file, own, func(a, b Setting) bool { return a.Key == b.Key && a.Value == b.Value })
}

// fileInImage lays a server.properties that is mounted for Kafka's image over the settings of ours. It may ask
// for TLS or logins, so it is never passed over.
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

// content is what a place for data holds.
type content uint8

const (
	noData content = iota
	ownData
	kafkasData
)

// contentOf judges by the identity file. One that cannot be read counts as data if it may be on a volume.
func (x *script) contentOf(dir string) content {
	text, err := readText(x.sources, path.Join(dir, "meta.properties"))
	switch {
	case errors.Is(err, fs.ErrNotExist), err != nil && !x.onVolume(dir):
		return noData
	case strings.Contains(text, "version=") && !strings.Contains(text, "holdfast."):
		return kafkasData
	}
	return ownData
}

func (x *script) onVolume(dir string) bool {
	return x.sources.OnVolume != nil && x.sources.OnVolume(dir)
}

// chooseDirectory lets a broker in the image use the volume that was mounted for Kafka, and keeps it from starting
// empty beside its data.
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
		return // refused with the other settings
	}
	places := append([]string{ImageData}, KafkaDataDirs()...)
	holding := func(c content) []string {
		return slices.DeleteFunc(slices.Clone(places), func(dir string) bool { return x.contentOf(dir) != c })
	}
	own := holding(ownData)
	if len(dirs) == 1 && x.origins[key] != imageOrigin {
		x.checkDirectory(key, dirs[0], own)
		return
	}
	kafkas, volume := holding(kafkasData), slices.IndexFunc(places, x.onVolume)
	switch {
	case len(own) > 1 && own[0] != ImageData:
		x.refuse(key, fmt.Sprintf("both %s and %s hold a broker's data; name the right one in KAFKA_LOG_DIRS", own[0], own[1]))
	case len(own) > 0:
		x.set(key, own[0], imageOrigin)
	case len(kafkas) > 0:
		x.refuse(key, kafkas[0]+notKafkas)
	default:
		x.set(key, places[max(volume, 0)], imageOrigin)
		x.refuseMovedVolume(key, places[max(volume, 0)])
	}
}

const notKafkas = " holds the data of Apache Kafka, which Holdfast cannot open; nothing was changed. Mount a new volume in " +
	"its place, and copy the topics that you need from a running Kafka with `holdfast mirror create`"

// checkDirectory judges a directory that somebody has named. own are the usual places that hold a broker's data.
func (x *script) checkDirectory(key, dir string, own []string) {
	switch c := x.contentOf(dir); {
	case c == kafkasData:
		x.refuse(key, clip(dir)+notKafkas)
	case c == noData && len(own) > 0:
		x.refuse(key, fmt.Sprintf(
			"%s is empty, and a broker's data is in %s; name that directory, or unmount it to start without its records",
			clip(dir), own[0]))
	case c == noData:
		x.refuseMovedVolume(key, dir)
	}
}

// refuseMovedVolume looks for data whose volume was mounted at another depth before. What a broker wrote to a volume at
// /bitnami is in /bitnami/kafka/kafka/data once that is mounted at /bitnami/kafka.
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
