// Command dist builds the files of a release. Run it with make dist. It publishes nothing.
//
// The same commit and the same Go give the same bytes: every time in them is that of the commit.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	description = "Watches your deployments and rolls bad ones back"
	module      = "github.com/bakewatch/bakewatch"
)

var (
	platforms      = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64"}
	versionPattern = regexp.MustCompile(`^\d+\.\d+\.\d+(-[0-9a-z.]+)?$`)
)

type release struct {
	version, revision string
	time              time.Time
	image             string   // the chart's default; empty: users must set it
	helm              string   // a program for the image; empty: it is compiled
	buildEnv          []string // for the compiler
	out, scratch      string   // folders
	manual            tree
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("dist: ")
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() (err error) {
	r := release{out: "dist"}
	flag.StringVar(&r.version, "version", "", "such as 1.2.3")
	flag.StringVar(&r.image, "image", "", "where the image will be pushed, with its tag")
	flag.StringVar(&r.helm, "helm", "", "a static helm for the image, instead of compiling the pinned one")
	env := flag.String("env", "", "variables for the compiler")
	isOnlySite := flag.Bool("site", false, "only build the manual's site, in "+siteFolder+"/")
	flag.Parse()
	checkout, err := readCheckout()
	if err != nil {
		return fmt.Errorf("run this in a Git checkout: %w", err)
	}
	r.manual, err = collectManual(checkout)
	if err != nil {
		return err
	}
	if *isOnlySite {
		return writeSite(r.manual)
	}
	r.buildEnv = strings.Fields(*env)
	if !versionPattern.MatchString(r.version) {
		return fmt.Errorf("the version is %q: write it like 1.2.3 or 1.2.3-rc.1", r.version)
	}
	if r.helm != "" && flag.NArg() != 1 {
		return errors.New("HELM fits one platform: name it in PLATFORMS")
	}
	for _, platform := range flag.Args() {
		if !slices.Contains(platforms, platform) {
			return fmt.Errorf("unknown platform %q: choose from %v", platform, platforms)
		}
	}
	if r.revision, r.time, err = readCommit(); err != nil {
		return fmt.Errorf("build a release in a Git checkout: %w", err)
	}
	if r.scratch, err = os.MkdirTemp("", "bakewatch-dist"); err != nil {
		return err
	}
	defer os.RemoveAll(r.scratch)
	if err := addSite(r.manual); err != nil {
		return err
	}
	maps.Copy(r.manual, collectExamples(checkout))
	if flag.NArg() == 0 {
		return r.write(platforms)
	}
	return r.write(flag.Args())
}

func (r release) write(platforms []string) error {
	common, err := r.collectCommonFiles()
	if err != nil {
		return err
	}
	var linux []build
	for _, platform := range platforms {
		log.Print(platform)
		b, err := r.build(platform, common)
		if err != nil {
			return err
		}
		folder := r.name(b.os + "_" + b.arch)
		err = errors.Join(r.writeArchive(folder+".tar.gz", b.files.under(folder)), r.writeSBOM(folder+".cdx.json", b))
		if b.os == "linux" {
			linux = append(linux, b)
			err = errors.Join(err, r.writePackages(b))
		}
		if err != nil {
			return err
		}
	}
	schemas, err := readTree("configs", "*.schema.json")
	if err := errors.Join(err, schemas.write(r.out), r.writeImage(linux), r.writeChart()); err != nil {
		return err
	}
	return r.writeChecksums()
}

// name is also known to the templates in docs/ci, which download by it.
func (r release) name(suffix string) string { return "bakewatch_" + r.version + "_" + suffix }

func (r release) writeFile(name string, data []byte) error {
	return tree{name: {data: data}}.write(r.out)
}

func (r release) writeArchive(name string, files tree) error {
	archive, err := files.tar(r.time)
	if err != nil {
		return err
	}
	if strings.HasSuffix(name, "gz") {
		archive = compress(archive)
	}
	return r.writeFile(name, archive)
}

func (r release) writeChart() error {
	chart, err := readTree("charts/bakewatch", "[^.]*", "*/[^.]*")
	if err != nil {
		return err
	}
	set := func(name, key, value string) {
		line := regexp.MustCompile(`(?m)^` + key + `:.*`)
		chart[name] = file{data: line.ReplaceAllLiteral(chart[name].data, fmt.Appendf(nil, "%s: %q", key, value))}
	}
	set("Chart.yaml", "version", r.version)
	set("Chart.yaml", "appVersion", r.version)
	set("Chart.yaml", "  revision", r.revision)
	set("values.yaml", "image", r.image)
	return r.writeArchive("bakewatch-"+r.version+".tgz", chart.under("bakewatch"))
}

func (r release) writeChecksums() error {
	files, err := readTree(r.out, "*")
	if err != nil {
		return err
	}
	var sums []byte
	for _, name := range files.names() {
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(files[name].data), name)
		fmt.Println(filepath.Join(r.out, name))
	}
	return r.writeFile(r.name("checksums.txt"), sums)
}
