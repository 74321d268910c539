# Everything that people and the CI run here. `make help` lists it.

SHELL     := bash
.SHELLFLAGS := -euo pipefail -c
GO        ?= go
TOOL      := $(GO) tool -modfile=tools/go.mod
# internal/version names each commit. The program that says so must run on this machine.
# Only arguments of make override these: a $VERSION from the last upgrade must not name new code.
VERSION    = $(shell GOOS= GOARCH= $(GO) run ./cmd/internal/checkoutversion)
REVISION   = $(shell git rev-parse HEAD 2>/dev/null)
LINKED     = github.com/bakewatch/bakewatch/internal/version.linked
LDFLAGS    = -s -w -X $(LINKED)Version=$(VERSION) -X $(LINKED)Revision=$(REVISION)
# For make dist: its version, the platforms (default: all four), and the image that the packaged chart uses by default.
RELEASE    = $(VERSION)
PLATFORMS  =
IMAGE      =
# The path of a static helm for the image. It saves compiling the one that tools/helm pins.
HELM       =
# Makes the binary static, and the same in every folder.
DIST_ENV   = CGO_ENABLED=0 GOFLAGS=-trimpath
FUZZTIME  ?= 1m
BENCH     ?= .
VULNDB    ?= https://vuln.go.dev
# Flags of make scale, such as -watches=100 or -break=10. See go run ./cmd/benchmark/scale -help.
SCALE     ?=
# Flags of the benchmark, such as -update, -runs=N or -cells='^cold start'. See go run ./cmd/benchmark -help.
QUALITY   ?=

MODULES    = . tools/dist tools/services
# The folders of the main module's Go files that match a pattern.
folders    = $(sort $(dir $(shell grep -rlE --include='*.go' --exclude-dir=tools --exclude-dir=testdata '$(1)' .)))
# Code that starts goroutines, or guards against them. Elsewhere, the race detector would find nothing.
CONCURRENT = ^\s*go [a-z]|\.Go\b|AfterFunc|"sync(/atomic)?"|httptest\.NewServer
# These take minutes under it. The daemon's tests use the caches of configs and rules, and benchmarks aren't shipped.
SERIAL     = ./configs/ ./rules/% ./cmd/benchmark/% ./cmd/bakewatch/internal/advise/scaffold/
RACY       = $(filter-out $(SERIAL),$(call folders,$(CONCURRENT)))
# Where the goroutines of watches, events, queries and rollbacks meet.
RACY_CORE  = ./integrations/nats/... ./cmd/bakewatch/internal/daemon/... ./watcher/loop/... ./actions ./integrations/prometheus ./internal/pastcache
# Large tables and long simulated times. They take minutes under the detector, so only test-race has them.
RACY_BULK  = ForAllTransports|Thousand|BaselineCache|IdleCache|UnusedBaseline|BaselineExcludes|WithoutBaseline$$|CannotLearnItsBaseline|EvidenceRebuilt|KilledProcess|AttributedToItsCause|LeastPower|GrowsLinearly
# With -short, random tests repeat less often. It skips no code that has goroutines.
# By default, every process would sleep for 1s when it exits. Vet is left to lint. Reports of races need no debug information.
# The detector crashes if two threads fire timers of one synctest bubble (go.dev/issue/78156). It finds races on one thread too.
TEST_RACE  = GOGC=300 CGO_ENABLED=1 GORACE=atexit_sleep_ms=50 $(GO) test -vet=off -race -gcflags=all=-dwarf=false -cpu 1 -short -timeout 20m
# Long tests are those in files with the build tag `long`. The everyday tests beside them aren't run again.
LONG_FILES = $(shell grep -rlE --include='*_test.go' '^//go:build (.*[ (])?long([ )]|$$)' .)
LONG_TESTS = $(shell grep -hoE '^func (Test|Fuzz|Example)[A-Za-z0-9_]*' $(LONG_FILES) | cut -c6- | paste -sd'|' -)
LONG       = $(sort $(dir $(LONG_FILES)))
# Long tests on a simulated clock. They only compute, so it doesn't matter how busy the machine is.
SIMULATED  = ./rules/% ./cmd/benchmark/% ./watcher/% ./cmd/bakewatch/internal/advise/plantest/
# Tests that replay would spend a quarter of their time collecting garbage.
GO_LONG    = env GOGC=300 $(GO) test -vet=off -tags long -timeout 120m
TEST_LONG  = $(GO_LONG) -run '^($(LONG_TESTS))$$'
# One each on Prometheus, VictoriaMetrics, Kubernetes, HAProxy and Alertmanager, and in a browser. They judge shares of errors, which a slow machine doesn't change.
STORIES    = TestExternalServers/only_bad_versions_are_rolled_back \
             TestReleaseThatBeginsNowIsJudgedOnEachServer/VictoriaMetrics \
             TestStories/kubernetes_rollout \
             TestHAProxyControl \
             TestEachRouteOpensOnlyForItsCredentialsBehindNginx \
             TestAlertsOutlastARestartOfEitherSide \
             TestEachPageOfADayIsTrueAndNotifiesItsOwnTeam \
             TestBrowserAnswersByMouseBelowAProxysPath
# Packages start in the order given. These take longest, and would otherwise run alone at the end.
SLOWEST    = ./cmd/bakewatch/internal/e2e ./integrations/nats
# The demo judges how fast its shop answers, and other tests would slow that down.
ALONE      = ./cmd/bakewatch/internal/demo/
# So does this test of e2e. Its programs keep more than one core busy.
ALONE_TEST = ^TestThirdPartyProgramsGoBackOnlyForMistakes$$
REAL_PATH  = $(KUBERNETES)/bin:$$PATH:$(GITEA)/bin:$(THIRDPARTY)/bin
# Its tests read dist/, which other long tests move. So they have targets of their own.
ON_NODE    = ./cmd/internal/realnode/
TEST_NODE  = PATH="$(NODE_TOOLS)/bin:$(KUBERNETES)/bin:$$PATH" $(GO_LONG) -count 1 -v $(ON_NODE)
# Every fuzz target as folder:name.
FUZZ       = $(shell grep -ro --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' . | sed -E 's|/[^/]*:func |:|' | sort -u)
# Checks the accessibility of the dashboard. Without npm, its test is skipped.
AXE       := $(if $(shell command -v npm),tools/node_modules/axe-core/axe.min.js)
UNLEASH   := $(if $(shell command -v npm),tools/unleash/node_modules/.package-lock.json)
EXPRESS   := $(if $(shell command -v npm),tools/services/node_modules/.package-lock.json)
NPM_APPS  := $(if $(shell command -v npm),tools/thirdparty/node_modules/.package-lock.json)
# Kept between runs and checkouts. Delete it after you change the version.
KUBERNETES ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/bakewatch/kubernetes
GITEA      ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/bakewatch/gitea
THIRDPARTY ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/bakewatch/thirdparty
SERVERS    ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/bakewatch/servers
NODE_TOOLS ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/bakewatch/node
SITE_TOOLS ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/bakewatch/site

.DEFAULT_GOAL := help
.PHONY: help version build dist-tools site dist dist-check test test-repeats test-race test-race-core test-released test-scorecard test-stories trial-release test-archive node-tools test-node test-node-short test-long test-real test-simulated test-full test-servers test-tools screenshots bench intake scale scale-full year quality quality-full quality-tune fuzz lint vuln fmt

help: ## Show this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

version: ## Print the version of this checkout
	@echo '$(VERSION)'

build: ## Build the static binary bin/bakewatch
	CGO_ENABLED=0 $(GO) build -trimpath -ldflags '$(LDFLAGS)' -o bin/bakewatch ./cmd/bakewatch

dist-tools:
	$(GO) -C tools/dist build -o ../../bin/dist .
	tools/site/install '$(SITE_TOOLS)'

site: dist-tools ## Build the manual with its search in site/, and fail on a dead link
	PATH="$(SITE_TOOLS)/bin:$$PATH" bin/dist -site
	@echo 'Open site/index.html'

dist: dist-tools ## Build a release in dist/: archives, deb, rpm, image and chart (PLATFORMS=linux/amd64 builds one)
	rm -rf dist
	PATH="$(SITE_TOOLS)/bin:$$PATH" bin/dist -version '$(RELEASE)' -image '$(IMAGE)' -helm '$(HELM)' -env '$(DIST_ENV)' $(PLATFORMS)

dist-check: ## Try the release in dist/ on this Linux machine, without installing it
	$(GO) -C tools/dist test -vet=off .
	PATH="$(KUBERNETES)/bin:$$PATH" tools/dist/check '$(RELEASE)'

test: ## Run the everyday tests
	$(GO) test ./...

# Go's cache of results doesn't notice the variable in every package.
test-repeats: ## Run the everyday tests with all their seeds and cases, as CI does
	BAKEWATCH_TEST_REPEATS=1 $(GO) test -count 1 -timeout 20m ./...

test-race: ## Run the tests of all packages that have goroutines under the race detector
	$(TEST_RACE) $(SLOWEST) $(RACY_CORE) $(RACY)

test-race-core: ## The same for the daemon, its loop, NATS and queries
	$(TEST_RACE) -skip '$(RACY_BULK)' $(RACY_CORE)

test-released: ## Run the plan tests of the last release; make test checks the stores and names
	tools/require-tests 'TestReleasedPlanTestsKeepTheirResults TestOnlyTheReadersOfOldEntriesUseTheirFields' $(GO_LONG) ./cmd/bakewatch/internal/advise/plantest ./cmd/bakewatch/internal/repotest

test-scorecard: ## Compare 100 seeds of the scorecard with their record, retell a few stories, and try the proof of each guard
	tools/require-tests 'TestScorecardIsAsRecorded TestRetellingsEndAsThePlainTelling' $(GO_LONG) ./cmd/benchmark/internal/draw
	tools/require-tests 'TestEveryGuardIsNeeded TestFailuresBetweenAnyTwoQueriesChangeNoOutcome TestSituationsThatTheDrawLacks' $(GO_LONG) ./cmd/benchmark/internal/draw ./cmd/bakewatch/internal/advise/plantest

test-stories: ## Run one story each on real Prometheus, VictoriaMetrics, Kubernetes and HAProxy, and in a browser
	tools/kubernetes/install '$(KUBERNETES)'
	PATH="$(KUBERNETES)/bin:$$PATH" tools/require-tests '$(STORIES)' $(GO_LONG) -count 1 ./cmd/bakewatch/internal/e2e ./cmd/bakewatch/internal/daemon ./cmd/internal/servertest ./cmd/bakewatch/internal/examplescripts ./cmd/internal/pagers ./cmd/benchmark/internal/oncall

# Without DIST_ENV, it links what the tests have compiled. Without cgo, it would compile everything again.
# Likewise, the image gets the tests' Helm, if there is one.
trial-release:
	$(MAKE) dist PLATFORMS="linux/$$($(GO) env GOARCH)" DIST_ENV= 'HELM=$$(wildcard $(KUBERNETES)/bin/helm)'

test-archive: trial-release ## Build a trial release for this Linux machine in dist/, and run the demo from its archive
	$(MAKE) dist-check

node-tools:
	tools/kubernetes/install '$(KUBERNETES)'
	tools/node/install '$(NODE_TOOLS)'

test-node: node-tools trial-release ## Follow the guide to Kubernetes on a real node, with a trial release (needs root and cgroup v1)
	$(TEST_NODE) -run '^TestGuideProtectsWorkloadsOnARealNode$$'

test-node-short: node-tools trial-release ## The same with only a crash loop
	$(TEST_NODE) -run '^TestCrashLoopGoesBackOnARealNode$$'

test-long: test-simulated test-real ## Run the longer tests, which are the next two

test-simulated: ## Run the long tests on a simulated clock
	@$(TEST_LONG) $(filter $(SIMULATED),$(LONG))

# They mostly wait, so more of them run at once than there are cores.
test-real: test-tools ## Run the long tests in real time: faults, kills, clusters, a browser
	@PATH="$(REAL_PATH)" $(TEST_LONG) -skip '$(ALONE_TEST)' -parallel 5 $(SLOWEST) $(filter-out $(SIMULATED) $(ALONE) $(ON_NODE),$(LONG))
	@PATH="$(REAL_PATH)" $(GO_LONG) -run '$(ALONE_TEST)' -parallel 5 ./cmd/bakewatch/internal/e2e
	@$(TEST_LONG) $(ALONE)

test-full: ## Run what CI runs, all long tests with all their seeds and services, test-race, test-node and vuln
	BAKEWATCH_TEST_FULL=1 $(MAKE) --keep-going test-repeats lint vuln test-long test-race test-archive test-node

test-servers: ## Compare the answers of real Prometheus and VictoriaMetrics servers, and of a Thanos on PATH
	tools/servers/install '$(SERVERS)'
	PATH="$(SERVERS)/bin:$$PATH" $(GO) test -vet=off -tags servers -count 1 -timeout 25m -v ./cmd/internal/servertest

test-tools: node-tools $(AXE) $(UNLEASH) $(EXPRESS) $(NPM_APPS) ## Get what the longer tests need: Kubernetes, containerd, Argo CD, Gitea, Unleash, Express, axe-core, Traefik, MinIO, CoreDNS, Verdaccio, vnu
	tools/kubernetes/install '$(KUBERNETES)' full
	tools/gitea/install '$(GITEA)'
	tools/thirdparty/install '$(THIRDPARTY)'

$(AXE): tools/package-lock.json
	cd tools && npm ci --ignore-scripts --no-audit --no-fund

# One dependency ships Go files, which lint would read.
tools/%/node_modules/.package-lock.json: tools/%/package-lock.json
	cd tools/$* && npm ci --prefer-offline --ignore-scripts --no-audit --no-fund && find node_modules -name '*.go' -delete

# With CI set, a missing browser is an error.
screenshots: ## Take the pictures of the dashboard in docs/ from the demo (needs Chromium)
	CI=true $(GO) test -tags long -count 1 -run '^TestScreenshots' ./cmd/bakewatch/internal/e2e -screenshots

bench: ## Run the benchmarks (BENCH=regexp chooses)
	$(GO) test -run '^$$' -bench '$(BENCH)' -benchmem ./...

intake: ## Measure how fast events are taken in, beside this machine's raw synced publishes
	$(GO) test -run '^$$' -bench '^BenchmarkIntake$$' -benchtime 1x -timeout 20m ./cmd/bakewatch/internal/e2e

scale: build ## Measure 1,000 open watches beside a real Prometheus from PATH, and one query for each; about 3 minutes
	@$(GO) run ./cmd/benchmark/scale $(SCALE)

scale-full: build ## The same with 10,000 watches for 10 minutes, and the time to roll back; 15 minutes and 6 GB of memory
	@$(GO) run ./cmd/benchmark/scale -watches=10000 -duration=10m -break=100 $(SCALE)

year: build ## Measure starts, reports and lists with 20,000 deployments and with 2,000; about 40 minutes
	@$(GO) run ./cmd/bakewatch/internal/year/measure $(YEAR) bin/bakewatch

quality: ## Measure how well deployments are decided, beside other tools (QUALITY=-update writes docs/measurements.csv)
	@$(GO) run ./cmd/benchmark $(QUALITY)

quality-full: ## The same from thousands of deployments of every kind; several hours of one core
	@$(GO) run ./cmd/benchmark -full $(QUALITY)

quality-tune: ## Tune the other tools of make quality anew
	$(GO) run ./cmd/benchmark -tune

# By default, shrinking one large input can take the whole minute.
fuzz: ## Fuzz every target for FUZZTIME (default 1m) each
	@for target in $(FUZZ); do \
		echo "fuzz $$target"; \
		$(GO) test -run '^$$' -fuzz "^$${target#*:}$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 20x "$${target%:*}"; \
	done

lint: ## Check format, vet and lint in all modules, and look for unreachable code
	@unformatted="$$($(TOOL) gofumpt -l .)"; \
	if [ -n "$$unformatted" ]; then echo "not formatted; run make fmt:"; echo "$$unformatted"; exit 1; fi
	linter="$$($(TOOL) -n golangci-lint)"; \
	for module in $(MODULES); do \
		$(GO) -C $$module vet -tags long,servers ./...; \
		(cd $$module && "$$linter" run --config '$(CURDIR)/.golangci.yml' --allow-parallel-runners --build-tags long,servers ./...); \
	done
	@unreachable="$$($(TOOL) deadcode -test -tags long,servers ./...)"; \
	if [ -n "$$unreachable" ]; then echo "no program or test reaches these; delete them:"; echo "$$unreachable"; exit 1; fi

vuln: ## Look for known vulnerabilities, if their database (VULNDB) can be reached
	@if reason="$$(curl --fail --silent --show-error --location --max-time 20 --output /dev/null '$(VULNDB)/index/db.json' 2>&1)"; then \
		$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.10.0 -db '$(VULNDB)' ./cmd/bakewatch; \
	else \
		echo "WARNING: govulncheck did not run, because $(VULNDB) can't be reached: $$reason"; \
	fi

fmt: ## Format all Go files
	$(TOOL) gofumpt -w .
