package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// build is what the archive of one platform holds. Its packages and image are made of the same files.
type build struct {
	os, arch string
	files    tree
}

func output(env []string, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(context.Background(), program, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return strings.TrimSpace(string(out)), nil
}

func readCommit() (string, time.Time, error) {
	revision, errRevision := output(nil, "git", "describe", "--always", "--dirty", "--abbrev=40", "--exclude=*")
	date, errDate := output(nil, "git", "log", "-1", "--no-show-signature", "--format=%cI")
	at, err := time.Parse(time.RFC3339, date)
	return revision, at.UTC(), cmp.Or(errRevision, errDate, err)
}

func (r release) compilerEnv(goos, arch string) []string {
	return append([]string{"GOOS=" + goos, "GOARCH=" + arch, "GOAMD64=v1", "GOARM64=v8.0", "GOWORK=off"}, r.buildEnv...)
}

// chooseLinkerFlags makes a Linux binary static even with cgo, which a trial release uses to save compiling.
func (r release) chooseLinkerFlags(goos, arch string) (string, error) {
	const strip = "-s -w"
	cgo, err := output(r.compilerEnv(goos, arch), "go", "env", "CGO_ENABLED")
	if goos == "linux" && cgo == "1" {
		return strip + " -linkmode=external -extldflags=-static", err
	}
	return strip, err
}

// compile leaves out Go's own stamp of the commit, which changes with a checkout's tags and untracked files.
func (r release) compile(goos, arch string) (string, error) {
	const linked = module + "/internal/version.linked"
	binary := filepath.Join(r.scratch, goos+"_"+arch)
	flags, err := r.chooseLinkerFlags(goos, arch)
	if err != nil {
		return "", err
	}
	_, err = output(r.compilerEnv(goos, arch), "go", "build", "-buildvcs=false", "-o", binary,
		"-ldflags="+flags+" -X "+linked+"Version="+r.version+" -X "+linked+"Revision="+r.revision, "./cmd/bakewatch")
	return binary, err
}

func (r release) build(platform string, common tree) (build, error) {
	b := build{files: maps.Clone(common)}
	b.os, b.arch, _ = strings.Cut(platform, "/")
	binary, err := r.compile(b.os, b.arch)
	if err != nil {
		return b, err
	}
	program, err := os.ReadFile(binary)
	licenses, errLicenses := collectLicenses(r.compilerEnv(b.os, b.arch))
	b.files["bakewatch"] = file{data: program, mode: 0o755}
	b.files["THIRD_PARTY_LICENSES"] = file{data: licenses}
	return b, errors.Join(err, errLicenses)
}

// collectCommonFiles runs a binary for this machine, which writes its own man pages and completions.
func (r release) collectCommonFiles() (tree, error) {
	binary, err := r.compile(runtime.GOOS, runtime.GOARCH)
	if err != nil {
		return nil, err
	}
	_, err = output([]string{fmt.Sprint("SOURCE_DATE_EPOCH=", r.time.Unix()), "TZ=UTC"}, binary, "man", r.scratch)
	pages, errPages := readTree(r.scratch, "*.1")
	schemas, errSchemas := readTree("configs", "*.schema.json")
	if err := errors.Join(err, errPages, errSchemas); err != nil {
		return nil, err
	}
	files := maps.Clone(r.manual)
	maps.Copy(files, schemas.under("schemas"))
	for name, page := range pages {
		files["man/man1/"+name+".gz"] = file{data: compress(page.data)}
	}
	for _, shell := range []string{"bash", "fish", "zsh"} {
		script, err := output(nil, binary, "completion", shell)
		if err != nil {
			return nil, err
		}
		files["completions/bakewatch."+shell] = file{data: []byte(script + "\n")}
	}
	return files, nil
}
