package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

// manualFolder is also named by bakewatch --help.
const manualFolder = "/usr/share/doc/bakewatch"

// listManual lists the manual's folders too, so that removing the rpm removes them.
func listManual(manual tree, source string) files.Contents {
	var contents files.Contents
	listed := map[string]bool{".": true}
	for _, name := range manual.names() {
		for folder := path.Dir(name); !listed[folder]; folder = path.Dir(folder) {
			listed[folder] = true
			contents = append(contents, &files.Content{Destination: path.Join(manualFolder, folder), Type: files.TypeDir})
		}
		contents = append(contents, &files.Content{
			Source: filepath.Join(source, name), Destination: path.Join(manualFolder, name),
			FileInfo: &files.ContentFileInfo{Mode: fs.FileMode(cmp.Or(manual[name].mode, 0o644))},
		})
	}
	return contents
}

func (r release) writePackages(b build) error {
	variables := map[string]string{"VERSION": r.version, "ARCH": b.arch, "DESCRIPTION": description, "FILES": filepath.Join(r.scratch, b.arch)}
	if err := b.files.write(variables["FILES"]); err != nil {
		return err
	}
	for format, packager := range map[string]nfpm.Packager{"deb": deb.Default, "rpm": rpm.DefaultRPM} {
		config, errConfig := nfpm.ParseFileWithEnvMapping("tools/dist/linux/nfpm.yaml", func(name string) string { return variables[name] })
		info, err := config.Get(format)
		if err := errors.Join(errConfig, err); err != nil {
			return err
		}
		info.MTime = r.time
		info.Description += "\nRevision " + r.revision
		info.Contents = append(info.Contents, listManual(r.manual, variables["FILES"])...)
		var packaged bytes.Buffer
		if err := packager.Package(info, &packaged); err != nil {
			return fmt.Errorf("%s: %w", format, err)
		}
		if err := r.writeFile(r.name("linux_"+b.arch+"."+format), packaged.Bytes()); err != nil {
			return err
		}
	}
	return nil
}
