package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// shared are the files that go with the program in every archive.
func (r *release) shared(p program) []file {
	return slices.Concat(r.manual, r.docs, []file{r.noticesOf(p)})
}

// writeArchive writes a .tar.gz, or a .zip for Windows.
func (r *release) writeArchive(out string, p program) (err error) {
	files := r.shared(p)
	if p.os != "windows" {
		example, err := r.read("tools/dist/files/server.properties", "server.properties")
		if err != nil {
			return err
		}
		files = append(files, example)
	}
	content, err := os.ReadFile(p.path)
	if err != nil {
		return err
	}
	files = append(files, file{path: executable(p.platform), mode: 0o755, content: content})
	name := r.name() + "_" + p.os + "_" + p.arch
	for i := range files {
		files[i].path = name + "/" + files[i].path
	}
	slices.SortFunc(files, func(a, b file) int { return strings.Compare(a.path, b.path) })
	write, ending := writeTarGz, ".tar.gz"
	if p.os == "windows" {
		write, ending = writeZip, ".zip"
	}
	return create(filepath.Join(out, name+ending), func(w io.Writer) error { return write(w, files, r.time) })
}

// create writes a file, and reports what the end of writing says.
func create(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}

func writeTarGz(w io.Writer, files []file, when time.Time) error {
	z, err := gzip.NewWriterLevel(w, gzip.BestCompression) // its header has no name and no time
	if err != nil {
		return err
	}
	return errors.Join(writeTar(z, files, when), z.Close())
}

// writeTar writes files and directories, all of one time.
func writeTar(w io.Writer, files []file, when time.Time) error {
	t := tar.NewWriter(w)
	for _, f := range files {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: f.path, Mode: int64(f.mode), Uid: f.owner, Gid: f.owner, Size: int64(len(f.content)), ModTime: when, Format: tar.FormatUSTAR}
		if strings.HasSuffix(f.path, "/") {
			header.Typeflag = tar.TypeDir
		}
		if f.link != "" {
			header.Typeflag, header.Linkname = tar.TypeSymlink, f.link
		}
		if err := t.WriteHeader(header); err != nil {
			return err
		}
		if _, err := t.Write(f.content); err != nil {
			return err
		}
	}
	return t.Close()
}

func writeZip(w io.Writer, files []file, when time.Time) error {
	z := zip.NewWriter(w)
	for _, f := range files {
		header := &zip.FileHeader{Name: f.path, Method: zip.Deflate, Modified: when}
		header.SetMode(f.mode)
		to, err := z.CreateHeader(header)
		if err != nil {
			return err
		}
		if _, err := to.Write(f.content); err != nil {
			return err
		}
	}
	return z.Close()
}
