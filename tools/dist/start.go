package main

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
)

var machineByArch = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}

// imagePrograms are run like this in the Dockerfile too.
var imagePrograms = []struct{ name, versionArg string }{{"usr/bin/bakewatch", "--version"}, {"usr/bin/helm", "version"}}

// checkPrograms returns an error if a program can't start in an image of these files.
func (r release) checkPrograms(files tree, arch string) error {
	for _, p := range imagePrograms {
		err := r.checkProgram(files[p.name], arch, path.Base(p.name), p.versionArg)
		if err != nil {
			return fmt.Errorf("/%s can't start in the image for linux/%s: %w", p.name, arch, err)
		}
	}
	return nil
}

func (r release) checkProgram(program file, arch, name, versionArg string) error {
	if program.mode&0o001 == 0 {
		return errors.New("it is missing, or the image's user may not execute it")
	}
	if err := checkELF(program.data, arch); err != nil {
		return err
	}
	isNative := runtime.GOOS == "linux" && runtime.GOARCH == arch
	if !isNative {
		return nil
	}
	copied := filepath.Join(r.scratch, name)
	err := os.WriteFile(copied, program.data, 0o700)
	if err != nil {
		return err
	}
	_, err = output(nil, copied, versionArg)
	return err
}

// checkELF finds what a run on this machine would not: it has a C library, and may emulate other architectures.
func checkELF(program []byte, arch string) error {
	binary, err := elf.NewFile(bytes.NewReader(program))
	if err != nil {
		return fmt.Errorf("it is no complete Linux binary: %w", err)
	}
	if binary.Machine != machineByArch[arch] {
		return fmt.Errorf("it was built for %s", binary.Machine)
	}
	for _, segment := range binary.Progs {
		if segment.Type == elf.PT_INTERP {
			return errors.New("it is dynamically linked, and the image has no C library: build it with CGO_ENABLED=0, and without -buildmode=pie")
		}
	}
	return nil
}
