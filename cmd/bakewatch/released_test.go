package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// releasedSums pins the files in testdata/released. Only the released build could write them, so no sum ever changes.
var releasedSums = map[string]string{
	"api.txtar.gz":    "efa216114f0eade03f293fa3d6bb0a6d5ad5e6af8d8000633830229a9efba8fe",
	"commands.txt":    "55e9348b8f4565b28b39bbdb55303f4f94933b567bb697b22ea26d3cf8a3adf5",
	"folded.jsonl.gz": "e0d0d4f99a64d4aae3a7b77371d98dd005667075dbf1ecef50b3d9c488153045",
	"journal.txt.gz":  "ba2bac6ef962f554a8cc613c00eaada4835a41e539da6731f63958951b72ca6b",
	"json.txt":        "74dbd5a01da64ea84f574fe3dc5d2c231f8148d1b18f27c495b8c7271e1b4341",
	"keys.txt":        "754a3906c89563981c94f11a6058ea02440f8e4a171004de5e77c99922595585",
	"metrics.txt":     "82af75b66f546b7cb78e6d7d86c6bac864331b9c086c9ff3e78740e34e009dc1",
	"routes.txt":      "8adec76a4c63333373bd235b3ed990c3e63c9736e4eebf08095bf4ed23a338ba",
	"subjects.txt":    "c0d83640ceae4e4eae780bb4796f2af2e9657d841ab86eb7dfbdaa98749595a1",
	"wire.txt":        "cabe4bff8c6dda692e572e28264e76c4ab563a52647f6455d1eec3d62d3c922e",
}

func TestReleasedFilesAreAsRecorded(t *testing.T) {
	for name, want := range releasedSums {
		if fmt.Sprintf("%x", sha256.Sum256(readReleased(t, name))) != want {
			t.Errorf("testdata/released/%s has changed: restore it, and change the code instead", name)
		}
	}
}

func readReleased(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(repositoryRoot, "testdata", "released", name))
	stopOn(t, err)
	return data
}

func readReleasedLines(t *testing.T, name string) []string {
	t.Helper()
	data := readReleased(t, name)
	if filepath.Ext(name) == ".gz" {
		unpacked, err := gzip.NewReader(bytes.NewReader(data))
		stopOn(t, err)
		data, err = io.ReadAll(unpacked)
		stopOn(t, err)
	}
	return strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")
}

func stopOn(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
