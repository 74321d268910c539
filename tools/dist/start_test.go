package main

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

const emptyProgram = "package main\n\nfunc main() {}\n"

func compileTestProgram(t *testing.T, source string, env []string, flags ...string) file {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux runs the image's programs")
	}
	folder := t.TempDir()
	err := tree{"main.go": textFile(source)}.write(folder)
	if err != nil {
		t.Fatal(err)
	}
	args := append([]string{"-C", folder, "build", "-o", "program"}, flags...)
	_, err = output(env, "go", append(args, "main.go")...)
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(folder, "program"))
	if err != nil {
		t.Fatal(err)
	}
	return file{data: data, mode: 0o755}
}

func TestImageRefusesAProgramThatCannotStart(t *testing.T) {
	static := []string{"CGO_ENABLED=0"}
	good := compileTestProgram(t, emptyProgram, static)
	r := release{scratch: t.TempDir()}
	if err := r.checkPrograms(tree{"usr/bin/bakewatch": good, "usr/bin/helm": good}, runtime.GOARCH); err != nil {
		t.Fatal(err)
	}
	const machineOffset = 18 // in an ELF header
	foreign := file{data: append([]byte{}, good.data...), mode: good.mode}
	foreign.data[machineOffset] = 243 // RISC-V
	for want, bad := range map[string]file{
		"dynamically linked": compileTestProgram(t, emptyProgram, static, "-ldflags=-buildmode=pie"),
		"exit status 2":      compileTestProgram(t, emptyProgram+"func init() { panic(\"broken on purpose\") }\n", static),
		"built for EM_RISCV": foreign,
		"no complete Linux":  {data: []byte("#!/bin/sh\n"), mode: 0o755},
		"may not execute":    {data: good.data, mode: 0o700},
		"is missing":         {},
	} {
		for _, name := range []string{"usr/bin/bakewatch", "usr/bin/helm"} {
			files := tree{"usr/bin/bakewatch": good, "usr/bin/helm": good}
			files[name] = bad
			err := r.checkPrograms(files, runtime.GOARCH)
			if err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: want %q, got %v", name, want, err)
			}
		}
	}
}

func TestNoImageIsWrittenWithoutAWorkingProgram(t *testing.T) {
	t.Chdir("../..")
	r := release{version: "1.2.3", out: t.TempDir(), scratch: t.TempDir(), helm: "Makefile"}
	err := r.writeImage([]build{{os: "linux", arch: runtime.GOARCH, files: tree{}}})
	if err == nil || !strings.Contains(err.Error(), "can't start in the image") {
		t.Errorf("got %v", err)
	}
	if written, _ := os.ReadDir(r.out); len(written) > 0 {
		t.Errorf("it wrote %v", written)
	}
}

func TestATrialReleaseWithCgoIsStatic(t *testing.T) {
	const usesLibC = "package main\n\nimport _ \"os/user\"\n\nfunc main() {}\n"
	flags, err := release{}.chooseLinkerFlags("linux", runtime.GOARCH)
	if err != nil {
		t.Fatal(err)
	}
	program := compileTestProgram(t, usesLibC, nil, "-ldflags="+flags)
	if err := checkELF(program.data, runtime.GOARCH); err != nil {
		t.Error(err)
	}
}

func TestDockerfileRunsEachProgramAsTheImagesUser(t *testing.T) {
	text, err := os.ReadFile("../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	finalStage := string(text[strings.LastIndex(string(text), "\nFROM "):])
	_, asUser, _ := strings.Cut(finalStage, "\nUSER ")
	for _, p := range imagePrograms {
		want := `RUN ["/` + p.name + `", "` + p.versionArg + `"]`
		if !strings.Contains(asUser, "\n"+want+"\n") {
			t.Errorf("the final stage lacks %s after USER", want)
		}
	}
	if copies := regexp.MustCompile(`(?m)^COPY .* /usr/bin/`).FindAllString(finalStage, -1); len(copies) != len(imagePrograms) {
		t.Errorf("imagePrograms doesn't match %q", copies)
	}
}
