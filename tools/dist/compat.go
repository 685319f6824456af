package main

import (
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"text/template"

	"holdfast/internal/cli/compat/scripts"
	"holdfast/internal/config"
)

const compatAssets = assets + "compat/"

// toolDirs are the directories in which the images of Confluent, Apache and Bitnami keep Kafka's command-line
// tools. The first directory is on PATH.
var toolDirs = []string{"usr/bin/", "opt/kafka/bin/", "opt/bitnami/kafka/bin/"}

// compatPlaces maps each file in files/compat to its paths in the Kafka-compatible image. These are the paths that
// the common Kafka images use.
var compatPlaces = map[string][]string{
	"run":         {"etc/confluent/docker/run", "etc/kafka/docker/run", "opt/bitnami/scripts/kafka/run.sh", "usr/bin/start-kafka.sh"},
	"launch":      {"etc/confluent/docker/launch", "etc/kafka/docker/launch"},
	"bash-config": {"etc/confluent/docker/bash-config", "etc/kafka/docker/bash-config"},
	"step":        {"etc/confluent/docker/configure", "etc/confluent/docker/ensure", "etc/kafka/docker/configure"},
	"entrypoint":  {"__cacert_entrypoint.sh", "opt/bitnami/scripts/kafka/entrypoint.sh"},
	"server.properties": {"etc/kafka/kafka.properties", "etc/kafka/server.properties", "opt/kafka/config/server.properties",
		"opt/kafka/config/kraft/server.properties"},
	"kafka-server-start":     toolPlaces("kafka-server-start"),
	"zookeeper-server-start": toolPlaces("zookeeper-server-start"),
}

func toolPlaces(name string) (places []string) {
	for _, dir := range toolDirs {
		places = append(places, dir+name, dir+name+".sh")
	}
	return places
}

// changeable lists the image directories that must be writable, because integration tests edit scripts and settings
// there, or add their own files.
var changeable = []string{"/etc/confluent/docker", "/etc/kafka", "/etc/kafka/docker", "/etc/kafka/secrets", "/opt/kafka/config",
	"/opt/kafka/config/kraft", "/home/appuser"}

// writeCompat writes the Kafka-compatible image as a Dockerfile and one layer archive per platform. It cannot write
// a complete image, because only a container engine can fetch the Debian base image.
func (r *release) writeCompat(out string, programs []program) error {
	for _, p := range programs {
		files, err := r.compatLayer(p)
		if err != nil {
			return err
		}
		name := filepath.Join(out, r.name()+"_compat_"+p.arch+".tgz")
		if err := create(name, func(w io.Writer) error { return writeTarGz(w, files, r.time) }); err != nil {
			return err
		}
	}
	recipe, err := template.ParseFiles(filepath.Join(r.root, compatAssets, "Dockerfile"))
	if err != nil {
		return err
	}
	values := map[string]any{"Name": r.name(), "Version": r.version, "Commit": r.commit, "User": config.CompatUser}
	return create(filepath.Join(out, r.name()+"_compat.Dockerfile"), func(w io.Writer) error { return recipe.Execute(w, values) })
}

// compatLayer returns the files that the Kafka-compatible image adds to Debian.
func (r *release) compatLayer(p program) ([]file, error) {
	files, err := r.programFiles(p)
	if err != nil {
		return nil, err
	}
	files = append(files,
		file{path: "etc/holdfast/server.properties", mode: 0o644, content: []byte(config.CompatSettings)},
		// These links support paths relative to other images' working directories: / for apache/kafka, and
		// /opt/kafka for Strimzi.
		file{path: "home/appuser/bin", mode: 0o777, link: "/opt/kafka/bin"},
		file{path: "home/appuser/config", mode: 0o777, link: "/opt/kafka/config"},
		file{path: "home/appuser/opt", mode: 0o777, link: "/opt"},
		file{path: "tmp/", mode: 0o1777})
	for _, name := range scripts.Kafka() {
		files = append(files, toolScripts(name, toolPlaces(name)...)...)
	}
	for _, name := range scripts.Confluent() {
		files = append(files, toolScripts(name, toolDirs[0]+name)...)
	}
	for name, places := range compatPlaces {
		content, err := os.ReadFile(filepath.Join(r.root, compatAssets, name))
		if err != nil {
			return nil, err
		}
		for _, place := range places {
			files = append(files, file{path: place, mode: 0o755, content: content})
		}
	}
	for i, f := range files {
		if slices.Contains(changeable, "/"+path.Dir(f.path)) {
			files[i].mode, files[i].owner = 0o777, config.CompatUser
		}
	}
	// These are parents of writable directories, but stay owned by root.
	for _, dir := range []string{"etc/", "home/", "opt/", "opt/kafka/", "run/", "var/", "var/lib/"} {
		files = append(files, file{path: dir, mode: 0o755})
	}
	files = withOpenDirectories(files, append(openDirectories(), changeable...), config.CompatUser)
	return withParents(files), nil
}

// withParents adds any missing parent directories of the files, owned by root.
func withParents(files []file) []file {
	for _, f := range files {
		files = withDirectories(files, path.Dir(path.Clean("/"+f.path)), file{mode: 0o755})
	}
	return sorted(files)
}

func toolScripts(name string, places ...string) (files []file) {
	content := fmt.Appendf(nil, "#!/bin/sh\nexec /usr/bin/holdfast compat %s \"$@\"\n", name)
	for _, place := range places {
		files = append(files, file{path: place, mode: 0o755, content: content})
	}
	return files
}
