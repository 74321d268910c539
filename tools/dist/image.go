package main

import (
	"bytes"
	"encoding/pem"
	"errors"
	"io"
	"maps"
	"path"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// writeImage writes one OCI archive, in which one tag stands for all architectures.
func (r release) writeImage(builds []build) error {
	if len(builds) == 0 {
		return nil
	}
	var index v1.ImageIndex = empty.Index
	for _, b := range builds {
		image, err := r.newImage(b)
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: b.os, Architecture: b.arch}}})
	}
	tag := v1.Descriptor{Annotations: map[string]string{
		"org.opencontainers.image.ref.name": r.version,
		"io.containerd.image.name":          "docker.io/library/bakewatch:" + r.version, // the long form of the local name bakewatch
	}}
	folder := filepath.Join(r.scratch, "image")
	_, errLayout := layout.Write(folder, mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: index, Descriptor: tag}))
	files, err := readTree(folder, "*", "blobs/*/*")
	if err := errors.Join(errLayout, err); err != nil {
		return err
	}
	return r.writeArchive(r.name("image.oci.tar"), files)
}

// newImage returns an image that is used like that of the Dockerfile.
func (r release) newImage(b build) (v1.Image, error) {
	const program, config = "/usr/bin/bakewatch", "/etc/bakewatch/bakewatch.toml"
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, errBase := mutate.ConfigFile(base, &v1.ConfigFile{
		OS: b.os, Architecture: b.arch, Created: v1.Time{Time: r.time}, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint: []string{program}, Cmd: []string{"run", "--config", config},
			User: "65532:65532", Volumes: map[string]struct{}{"/var/lib/bakewatch": {}},
			Env: []string{"PATH=/usr/local/bin:/usr/bin:/bin", "BAKEWATCH_STORE=/var/lib/bakewatch/nats"},
			Healthcheck: &v1.HealthConfig{
				Test:     []string{"CMD", program, "health", "--config", config},
				Interval: 15 * time.Second, Timeout: 5 * time.Second, StartPeriod: 30 * time.Second, Retries: 3,
			},
			Labels: map[string]string{
				"org.opencontainers.image.title":       "Bakewatch",
				"org.opencontainers.image.description": description,
				"org.opencontainers.image.source":      "https://" + module,
				"org.opencontainers.image.licenses":    "Apache-2.0",
				"org.opencontainers.image.version":     r.version,
				"org.opencontainers.image.revision":    r.revision,
			},
		},
	})
	helm, errHelm := r.buildHelm(b.arch)
	if errHelm != nil {
		return nil, errHelm
	}
	files := newRootFS(b, helm)
	if err := r.checkPrograms(files, b.arch); err != nil {
		return nil, err
	}
	archive, errArchive := files.tar(r.time)
	archive = compress(archive)
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive)), nil }, tarball.WithMediaType(types.OCILayer))
	if err := errors.Join(errBase, errArchive, err); err != nil {
		return nil, err
	}
	return mutate.AppendLayers(base, layer)
}

func newRootFS(b build, helm tree) tree {
	roots := []byte("# From Mozilla's NSS, under the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/\n")
	for root := range bundle.Roots() {
		if root.Constraint == nil { // PEM can't say that a root is distrusted after a date
			roots = append(roots, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	files := tree{
		"etc/group":                         {data: []byte("root:x:0:\nnonroot:x:65532:\n")},
		"etc/passwd":                        {data: []byte("root:x:0:0::/:/sbin/nologin\nnonroot:x:65532:65532::/var/lib/bakewatch:/sbin/nologin\n")},
		"etc/ssl/certs/ca-certificates.crt": {data: roots},
		"licenses/LICENSE":                  b.files["LICENSE"],
		"licenses/THIRD_PARTY_LICENSES":     b.files["THIRD_PARTY_LICENSES"],
		"tmp/":                              {mode: 0o1777},
		"usr/bin/bakewatch":                 b.files["bakewatch"],
		"var/lib/bakewatch/":                {mode: 0o700, owner: 65532},
	}
	maps.Copy(files, helm)
	for _, name := range files.names() {
		for parent := path.Dir(path.Clean(name)); parent != "."; parent = path.Dir(parent) {
			files[parent+"/"] = file{mode: 0o755}
		}
	}
	return files
}
