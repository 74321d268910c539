// Command benchmark measures how well Bakewatch and other tools decide about deployments, and writes
// docs/measurements.csv. Run it in the top folder of the repository, with `make quality` or `make quality-full`.
package main

import (
	"errors"
	"flag"
	"fmt"
	"go/format"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/quality"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
	"github.com/bakewatch/bakewatch/cmd/benchmark/worlds"
)

var (
	isFullRun                     = flag.Bool("full", false, "simulate thousands of healthy deployments of each service instead of a few")
	shouldUpdateReport            = flag.Bool("update", false, "write "+figuresPath)
	deploymentsPerServiceOverride = flag.Int("runs", 0, "simulate so many healthy and bad deployments of each service")
	serviceProfileFilter          = flag.String("cells", "", "simulate only services that match this regexp, such as '10/s p0=0.001 drift' or '^cold start'")
	finishedPartsFolder           = flag.String("keep", "", "store finished parts in this folder, so that an interrupted run can go on")
	shouldOnlyTuneTools           = flag.Bool("tune", false, "tune the other tools and write both settings.go")

	isLifeOnly    = flag.Bool("life", false, "measure only rare situations; -cells chooses by their names")
	shouldExplain = flag.Bool("explain", false, "print the story of each deployment of -draw, -life and -series")

	isDrawOnly      = flag.Bool("draw", false, "measure only drawn releases; -cells chooses by their description, such as 'fault=none distraction=scanner'")
	isAftermathOnly = flag.Bool("aftermath", false, "measure only drawn days in which the truth changes after a decision; it takes the flags of -draw")
	areDaysOnly     = flag.Bool("days", false, "measure only drawn runs of releases; it takes the flags of -draw")
	areRetellings   = flag.Bool("retellings", false, "measure only whether drawn stories end alike, however they are told; it takes the flags of -draw")
	areHistories    = flag.Bool("histories", false, "measure only drawn stories in which what serves changes without an event; it takes the flags of -draw")
	areLimits       = flag.Bool("limits", false, "measure only drawn plans, against the alerts that their authors would have written; it takes the flags of -draw")
	isDayOnCall     = flag.Bool("oncall", false, "measure only what a drawn day of four teams does in their pagers and chats; it needs Alertmanager on PATH, and takes -seed, -runs and -explain")
	areWorkers      = flag.Bool("workers", false, "measure only the false alarms of drawn queue workers, beside those of web services")
	areControls     = flag.Bool("controls", false, "compare only the default rules and the README's plan, each with and without a control, other tools and an oracle on the same releases; -cells chooses by the names of the rows")
	firstSeed       = newSeedFlag("seed", "the `number` of the first seed, instead of that of the published figures; tune only on those below 1000000")
	planLines       = flag.String("plan", "", "add these lines of TOML to the plans of -draw and -series")

	isScorecard   = flag.Bool("scorecard", false, "record the scorecard anew, and print its totals before and after; -runs and -cells choose among its seeds; with -seed, print those of another million instead")
	areGuardsOnly = flag.Bool("guards", false, "print what each guard saves and costs, as CSV; -series adds recordings, and -runs and -cells choose among the releases")
	mayTurnWrong  = flag.Bool("allow-wrong", false, "with -scorecard, also record lines that turn wrong")

	followsFirstDays = flag.Bool("later", false, "with -series, measure what passes and later looks say")
	seriesFolders    = flag.String("series", "", "measure only pretended deployments in the CSV files of these folders, separated by commas (see docs/reference/benchmarks.md)")
	callerFolders    = flag.String("callers", "", "measure only how often the recordings in these folders, separated by commas, are named as a caller that got worse")
	recordingsFolder = flag.String("incidents", "", "compare with other tools on the recordings in this folder (see docs/reference/replay.md)")
)

const reportFormat = "\n# One error-rate rule\n\n## Missed targets\n\n%s## Targets of the comparison\n\n%s## Other cases\n\n%s%s"

func main() {
	flag.BoolVar(isScorecard, "golden", false, "the same as -scorecard")
	flag.Parse()
	debug.SetGCPercent(2000) // simulations make much garbage and keep little
	run := runBenchmarkAndOutputReport
	switch {
	case *shouldOnlyTuneTools:
		run = tuneToolsAndWriteSettings
	case *isScorecard:
		run = recordScorecard
	case *callerFolders != "":
		run = measureCallers
	case *recordingsFolder != "":
		run = func() error { return compareToolsOnRecordedDeployments(*recordingsFolder, os.Stdout) }
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runBenchmarkAndOutputReport() error {
	isCustom := *deploymentsPerServiceOverride > 0 || *serviceProfileFilter != "" || firstSeed.isSet || *planLines != ""
	if *shouldUpdateReport && isCustom {
		return errors.New("-update writes all figures: leave out -runs, -cells, -seed and -plan")
	}
	pattern, err := regexp.Compile(*serviceProfileFilter)
	if err != nil {
		return fmt.Errorf("-cells: %w", err)
	}
	if *areGuardsOnly {
		return measureGuards(pattern)
	}
	if *seriesFolders != "" {
		return measureRecordedSeries(pattern)
	}
	if *areControls {
		return measureControls(pattern)
	}
	if *areWorkers {
		return measureDrawnWorkers()
	}
	if *isDayOnCall {
		return measureDayOnCall()
	}
	if *areLimits {
		return measureDrawnPlans(pattern)
	}
	if *areHistories {
		return measureHistories(pattern)
	}
	if *areRetellings {
		return measureRetellings(pattern)
	}
	if *isAftermathOnly {
		return measureAftermaths(pattern)
	}
	if *areDaysOnly {
		return measureDrawnDays(pattern)
	}
	if !*isLifeOnly {
		if err := measureDrawnReleases(pattern); err != nil || *isDrawOnly {
			return err
		}
	}
	if err := measureSituations(pattern); err != nil || *isLifeOnly {
		return err
	}
	c := quality.Config{
		Seed: quality.ReportingSeed, WorkerCount: runtime.GOMAXPROCS(0), OnProgress: newProgressPrinter(),
		ChooseDeploymentCountsForControl: func(s quality.ServiceProfile, control simulator.ControlKind) (healthy, bad int) {
			if !pattern.MatchString(s.String()) {
				return 0, 0
			}
			return chooseDeploymentCounts(s, control)
		},
		ChooseDeploymentCountForThreeRules: func(s quality.ServiceProfile) int {
			if !pattern.MatchString(s.String()) {
				return 0
			}
			healthy, _ := chooseDeploymentCounts(s, simulator.ControlNone)
			if *isFullRun && slices.Contains(quality.UsualConditionNoiseKinds, s.Noise) {
				return healthy
			}
			return healthy / 4 // three rules take long to simulate
		},
	}
	if *finishedPartsFolder != "" {
		if err := configurePartStorage(&c, *finishedPartsFolder); err != nil {
			return err
		}
	}
	tools := quality.RunBenchmark(c)
	field := worlds.Config{Seed: c.Seed, HealthyDeploymentsPerScenario: chooseDeploymentCountPerWorld(), CellPattern: pattern, WorkerCount: c.WorkerCount}.Run()
	page := fmt.Sprintf(reportFormat, field.MissedTargetsMarkdown(), tools.TargetsMarkdown(c.Seed, !*isFullRun), field.OtherCellsMarkdown(), tools.ComparisonMarkdown(c.Seed))
	return outputReport("errors", page)
}

func chooseDeploymentCountPerWorld() int {
	switch {
	case *deploymentsPerServiceOverride > 0:
		return *deploymentsPerServiceOverride
	case *isFullRun:
		return 2000
	}
	return 100
}

// chooseDeploymentCounts returns how many deployments to simulate of a service: healthy ones, and bad ones of each
// error rate factor.
func chooseDeploymentCounts(s quality.ServiceProfile, control simulator.ControlKind) (healthy, bad int) {
	hasTarget := s.Noise == simulator.NoiseClean || s.Noise == simulator.NoiseSmallErrorClusters // for bad versions
	switch {
	case *deploymentsPerServiceOverride > 0:
		return *deploymentsPerServiceOverride, *deploymentsPerServiceOverride
	case *isFullRun && hasTarget:
		return 4000, 1000
	case *isFullRun && slices.Contains(quality.UsualConditionNoiseKinds, s.Noise):
		return 4000, 300
	case *isFullRun:
		return 2000, 300
	case hasTarget && (control == simulator.ControlNone || control == simulator.ControlOldVersionSameTraffic):
		return 240, 60
	case slices.Contains(quality.UsualConditionNoiseKinds, s.Noise):
		return 240, 0
	}
	return 80, 0
}

// tuneToolsAndWriteSettings finds the best settings of the other tools and writes them into the source.
func tuneToolsAndWriteSettings() error {
	deployments := 1500
	if *deploymentsPerServiceOverride > 0 {
		deployments = *deploymentsPerServiceOverride
	}
	perService, overall := quality.TuneAndGenerateSettingsSource(quality.TuningSeed, deployments, func(line string) { fmt.Fprintln(os.Stderr, line) })
	for folder, text := range map[string]string{"quality": perService, "peers": overall} {
		source, err := format.Source([]byte(text))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join("cmd", "benchmark", folder, "settings.go"), source, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// newProgressPrinter returns a function that writes to stderr every ten seconds how much is left.
func newProgressPrinter() func(done, all int) {
	var lock sync.Mutex
	started, lastPrint := time.Now(), time.Now()
	return func(done, all int) {
		lock.Lock()
		defer lock.Unlock()
		if time.Since(lastPrint) < 10*time.Second {
			return
		}
		lastPrint = time.Now()
		left := time.Since(started) * time.Duration(all-done) / time.Duration(done)
		fmt.Fprintf(os.Stderr, "%d of %d deployments, %s left\n", done, all, left.Round(time.Second))
	}
}
