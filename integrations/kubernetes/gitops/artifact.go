package gitops

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
)

const maxConfigMapBytes = 1 << 20

// unreadable stands for a remote base or a missing file. Like a variable, it may hide anything.
const unreadable = "${}"

// readArtifact returns the documents that a Kustomization uses, from the .tar.gz that Flux has made of its source.
func readArtifact(body io.Reader, folder string) ([]any, error) {
	unzipped, err := gzip.NewReader(body)
	if err != nil {
		return nil, err
	}
	archive, files := tar.NewReader(http.MaxBytesReader(nil, unzipped, maxDownloadBytes)), yamlFiles{}
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files.read(path.Join("/", folder), map[string]bool{})
		} else if err != nil {
			return nil, err
		}
		if isYAML(header.Name) || header.Typeflag == tar.TypeReg && header.Size <= maxConfigMapBytes {
			text, err := io.ReadAll(archive)
			if err != nil {
				return nil, err
			}
			files[path.Join("/", header.Name)] = string(text)
		}
	}
}

// yamlFiles has the text of each file by its absolute path.
type yamlFiles map[string]string

// read returns the documents of a file or folder, and of all that a kustomization.yaml refers to. The overlays of other
// environments are left out.
func (files yamlFiles) read(name string, visited map[string]bool) (documents []any, err error) {
	if visited[name] {
		return nil, nil
	}
	visited[name] = true
	var next []string
	if text, isFile := files[name]; !isFile {
		if next = files.listFolder(name); len(next) == 0 {
			return []any{unreadable}, nil
		}
	} else if documents, err = parseYAML(text); err != nil {
		return nil, fmt.Errorf("%s is not valid YAML", name)
	} else if isKustomizationFile(name) && len(documents) > 0 {
		files.insertConfigFiles(documents[0], path.Dir(name))
		for _, key := range []string{"resources", "bases", "components", "patches", "patchesStrategicMerge", "patchesJson6902", "transformers"} {
			for _, entry := range field[[]any](documents[0], key) {
				next = append(next, path.Join(path.Dir(name), field[string](entry)+field[string](entry, "path")))
			}
		}
	}
	for _, name := range next {
		more, err := files.read(name, visited)
		if err != nil {
			return nil, err
		}
		documents = append(documents, more...)
	}
	return documents, nil
}

// insertConfigFiles replaces the names of the files that a kustomization.yaml makes ConfigMaps of with their texts.
func (files yamlFiles) insertConfigFiles(kustomization any, folder string) {
	for _, generator := range field[[]any](kustomization, "configMapGenerator") {
		for _, list := range []string{"envs", "files"} {
			entries := field[[]any](generator, list)
			for i, entry := range entries {
				key, name, hasKey := strings.Cut(field[string](entry), "=")
				if !hasKey {
					key, name = map[string]string{"files": path.Base(key)}[list], key
				}
				entries[i] = unreadable
				if text, exists := files[path.Join(folder, name)]; exists {
					entries[i] = configFile{key, text}
				}
			}
		}
	}
}

func isYAML(name string) bool { return path.Ext(name) == ".yaml" || path.Ext(name) == ".yml" }

// listFolder returns a folder's kustomization.yaml, or else all files below it.
func (files yamlFiles) listFolder(folder string) (names []string) {
	for name := range files {
		if isKustomizationFile(name) && path.Dir(name) == folder {
			return []string{name}
		}
		if isYAML(name) && strings.HasPrefix(name, strings.TrimSuffix(folder, "/")+"/") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func isKustomizationFile(name string) bool {
	return isYAML(name) && strings.HasPrefix(path.Base(name), "kustomization.y")
}
