package podstate_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
)

var (
	leaks       = crashes{until: forever, after: 120, readyIn: 5, reason: "OOMKilled", message: "heap is full"}.run
	creating    = waits("ContainerCreating", "")
	backsOff    = waits("ImagePullBackOff", `Back-off pulling image "shop:2"`)
	noConfigMap = podstate.Warning{Reason: "FailedMount", Message: `MountVolume.SetUp failed for volume "c" : configmap "shop" not found`}
	worker      = crashes{from: dayAgo, until: forever, after: 90, isClean: true}.run
	noRoom      = obj{"conditions": []any{obj{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "Insufficient cpu"}}}
)

var noTag = waits("ErrImagePull", "r.io/shop:2: not found")

func outage(from, until int) process {
	return crashes{from: from, until: until, after: 2, readyIn: 10}.run
}

func since(born int, main process) []pod { return []pod{{born: born, main: main}} }

func one(main process) []pod { return []pod{{main: main}} }

func TestBadReleaseMayBeRolledBackInTime(t *testing.T) {
	for name, c := range map[string]struct {
		world
		by   int
		says string
	}{
		"one surge pod crashes":      {world{fresh: one(crashLoop)}, 150, `CrashLoopBackOff after Error, exit code 137, crash 5: "no DATABASE_URL"`},
		"without a probe":            {world{fresh: one(crashes{until: forever, after: 8}.run), old: []pod{}, finishedAt: 1}, 150, "crashed"},
		"every 30s":                  {world{fresh: one(crashes{until: forever, after: 30}.run)}, 180, "crashed"},
		"from minute five":           {world{fresh: pod{main: crashes{from: 300, until: forever, after: 2}.run}.times(3), finishedAt: 9}, 450, "3 of 3"},
		"beside a sidecar":           {world{fresh: []pod{{main: crashLoop, sidecar: startsIn(forever)}}}, 150, "container shop"},
		"beside old crash loops":     {world{fresh: one(crashLoop), others: pod{born: -3600, main: crashes{from: dayAgo, until: forever, after: 2}.run}.times(3)}, 150, "crashed"},
		"while the daemon was away":  {world{fresh: one(crashLoop), seenSince: 240}, 240, "crashed"},
		"its migration crashes":      {world{fresh: []pod{{init: crashLoop, main: waits("PodInitializing", "")}}}, 150, "container migrate"},
		"its new sidecar crashes":    {world{fresh: []pod{{sidecar: crashLoop, sidecarImage: "proxy:9"}}}, 150, "container proxy"},
		"all leak":                   {world{fresh: pod{main: leaks}.times(3), finishedAt: 9}, 135, `3 of 3 pods ran out of memory`},
		"one replica leaks":          {world{fresh: one(leaks)}, 255, `Pod "new-0", container shop: OOMKilled, exit code 137, crash 2: "heap is full".`},
		"leaks while away":           {world{fresh: one(leaks), seenSince: 300}, 300, "OOMKilled"},
		"no such tag":                {world{fresh: one(waits("ErrImagePull", `failed to resolve reference "r.io/timeout:503": r.io/timeout:503: not found`)), old: []pod{}}, 135, "not found"},
		"no such tag of Docker's":    {world{fresh: one(waits("ErrImagePull", `manifest for shop:1.503 not found: manifest unknown`))}, 135, "not found"},
		"no such key":                {world{fresh: one(waits("CreateContainerConfigError", "couldn't find key url in ConfigMap prod/shop"))}, 135, "key url"},
		"no such ConfigMap":          {world{fresh: one(creating), warning: noConfigMap}, 135, "FailedMount"},
		"never ready":                {world{fresh: one(startsIn(forever)), warning: podstate.Warning{Reason: "Unhealthy", Message: "statuscode: 500"}}, 600, "statuscode"},
		"no longer ready":            {world{fresh: pod{main: failsProbe(300)}.times(2), finishedAt: 9}, 435, "stopped being ready"},
		"a stranger blinks":          {world{fresh: one(crashLoop), others: since(dayAgo, failsProbe(10, 22))}, 150, "crashed"},
		"a stranger is unready":      {world{fresh: one(crashLoop), others: since(dayAgo, failsProbe(10))}, 150, "crashed"},
		"a stranger crashes briefly": {world{fresh: one(crashLoop), others: since(dayAgo, outage(10, 20))}, 150, "crashed"},
		"a stranger begins later":    {world{fresh: one(crashLoop), others: since(dayAgo, outage(100, 400))}, 150, "crashed"},
		"a stranger began earlier":   {world{fresh: one(crashLoop), others: since(dayAgo, outage(-300, forever))}, 150, "crashed"},
		"it outlasts an outage":      {world{fresh: one(crashLoop), others: since(dayAgo, outage(1, 150))}, 390, "crashed"},
		"an old pod has blinked":     {world{fresh: one(crashLoop), old: since(-400, failsProbe(-160, -150))}, 150, "crashed"},
		"unready after an old blip":  {world{fresh: one(startsIn(forever)), old: []pod{{born: -900, seenAt: -800, main: failsProbe(-360, -350)}}}, 600, "ready"},
		"an old pod blinks":          {world{fresh: one(crashLoop), old: since(dayAgo, failsProbe(10, 50))}, 150, "crashed"},
		"one of four old pods fails": {world{fresh: one(crashLoop), old: append(pod{born: dayAgo}.times(3), since(dayAgo, failsProbe(10))...)}, 150, "crashed"},
		"three share an image":       {world{fresh: one(crashLoop), others: pod{main: crashLoop}.times(2)}, 150, "crashed"},
		"another bad release":        {world{fresh: one(crashLoop), others: since(-100, crashes{from: dayAgo, until: forever, after: 2}.run)}, 150, "crashed"},
		"three lack their images":    {world{fresh: one(noTag), others: pod{main: noTag}.times(2)}, 135, "not found"},
		"it newly exits with 0":      {world{fresh: pod{main: worker}.times(2)}, 300, "exit code 0"},
		"a worker now exits at once": {world{fresh: one(crashes{until: forever, after: 2, isClean: true}.run), old: since(-3000, worker)}, 180, "exit code 0"},
		"a worker now crashes":       {world{fresh: one(crashLoop), old: since(-3000, worker)}, 150, "exit code 137"},
	} {
		if got, at, e := c.judge(t); got != "auto" || at > c.by || !strings.Contains(e.Reason, c.says) {
			t.Errorf("%s: %s at %ds: %s %v", name, got, at, e.Reason, e.Reasoning)
		}
	}
}

func TestWhatMayHaveAnotherCauseRollsNothingBack(t *testing.T) {
	for want, worlds := range map[string]map[string]world{
		"healthy": {
			"two restarts lose nothing":         {fresh: []pod{{main: restartsAt(200, 800)}, {main: restartsAt(260, 860)}}},
			"a worker exits with 0 as ever":     {fresh: pod{main: worker}.times(2), old: []pod{{born: -3000, endsAt: 5, main: worker}}},
			"a migration takes eight minutes":   {fresh: one(startsIn(480))},
			"crashes at the start have stopped": {fresh: pod{main: crashes{until: 60, after: 2, readyIn: 70}.run}.times(3)},
			"the startup probe allows it":       {fresh: []pod{{main: startsIn(500), probe: 600}}},
			"earlier starts were as slow":       {fresh: one(startsIn(500)), old: []pod{{born: dayAgo, main: startsIn(450)}}},
			"pods are told to end":              {fresh: append(pod{main: failsProbe(100), endsAt: 100}.times(3), pod{})},
			"a node has rebooted":               {fresh: pod{main: crashes{from: 600, until: 600, after: 1, reason: "Unknown"}.run}.times(2)},
		},
		"inconclusive": {
			"the deadline is far":         {fresh: one(startsIn(forever)), deadline: 1200},
			"the daemon has just started": {fresh: one(nil), seenSince: forever},
			"all crashed once":            {fresh: pod{main: crashes{from: 600, until: 600, after: 1}.run}.times(2)},
			"readiness comes and goes":    {fresh: one(failsProbe(600, 690, 700, 790, 800, 890))},
		},
		"notify": {
			"no room":                            {fresh: []pod{{status: noRoom}}},
			"a quota":                            {warning: podstate.Warning{Reason: "FailedCreate", Message: "exceeded quota"}},
			"lost nodes that can't be read":      {fresh: pod{lostAt: 100}.times(2)},
			"a node is lost in a crash":          {fresh: one(crashLoop), node: &podstate.Node{}},
			"a node lacks memory":                {fresh: one(crashLoop), node: &podstate.Node{IsReady: true, IsUnderPressure: true}},
			"evictions":                          {fresh: append(pod{born: 9, status: obj{"phase": "Failed", "reason": "Evicted"}}.times(3), pod{})},
			"the registry is down":               {fresh: one(backsOff), warning: podstate.Warning{Reason: "Failed", Message: "Failed to pull image: 503 Service Unavailable"}},
			"the kubelet can't read ConfigMaps":  {fresh: one(waits("CreateContainerConfigError", "failed to sync configmap cache"))},
			"old pods leaked too":                {fresh: pod{main: leaks}.times(2), old: []pod{{born: -600, endsAt: 20, main: crashes{from: dayAgo, until: forever, after: 120, reason: "OOMKilled"}.run}}},
			"old pods failed, and ended at once": {fresh: one(crashLoop), old: []pod{{born: dayAgo, endsAt: 1, main: failsProbe(-300)}}},
			"one of two isn't ready":             {fresh: []pod{{}, {main: failsProbe(60)}}},
		},
		"ask": {
			"the only pod restarts twice":        {fresh: one(restartsAt(200, 800))},
			"others can't pull":                  {fresh: one(backsOff), others: one(backsOff)},
			"others can't pull for an hour":      {fresh: one(backsOff), others: []pod{{born: -3600, main: backsOff}}},
			"a slow pull after a late ConfigMap": {fresh: one(creating), warning: noConfigMap, pullsAt: 30},
			"a migration doesn't end":            {fresh: []pod{{init: startsIn(forever), main: waits("PodInitializing", "")}}},
			"a fresh old pod crashes too":        {fresh: one(crashLoop), old: append(pod{born: dayAgo}.times(5), pod{born: 60, main: crashLoop})},
			"another stops":                      {fresh: one(failsProbe(200)), old: []pod{}, others: []pod{{born: dayAgo, main: failsProbe(210)}}},
			"unknown words":                      {fresh: one(waits("ErrImagePull", "the moon is full"))},
			"an unknown reason":                  {fresh: one(waits("MoonIsFull", ""))},
			"a policy refuses the pods":          {warning: podstate.Warning{Reason: "FailedCreate", Message: "violates PodSecurity"}},
			"a stranger recovers first":          {fresh: one(outage(0, 400)), others: since(dayAgo, outage(1, 400))},
			"the old pods recover first":         {fresh: one(outage(0, 400)), old: since(dayAgo, failsProbe(10, 400))},
			"a worker's past is unknown":         {fresh: pod{main: worker}.times(2), old: []pod{}},
			"a worker's old pods were young":     {fresh: pod{main: worker}.times(2), old: []pod{{born: -40, endsAt: 5, main: worker}}},
			"an injected sidecar":                {fresh: []pod{{sidecar: crashLoop}}},
			"a sidecar takes the main one along": {fresh: []pod{{sidecar: crashes{until: forever, after: 45}.run, main: crashLoop}}},
			"an unchanged sidecar":               {fresh: []pod{{sidecar: crashLoop, sidecarImage: "p:1"}}, old: []pod{{born: dayAgo, sidecar: startsIn(1), sidecarImage: "p:1"}}},
			"a restart in an incident":           {fresh: []pod{{}, {born: 300, main: crashLoop}}, finishedAt: 30},
			"one node":                           {fresh: append(pod{main: crashLoop, node: "n"}.times(2), pod{})},
			"one of many":                        {fresh: append(pod{}.times(5), pod{main: crashLoop})},
			"only the leader is ready":           {fresh: append(pod{main: startsIn(forever)}.times(2), pod{})},
			"credentials have expired":           {fresh: one(waits("ErrImagePull", "401 Unauthorized"))},
		},
	} {
		for name, w := range worlds {
			if got, at, e := w.judge(t); got != want {
				t.Errorf("%s: %s at %ds, want %s: %s %v", name, got, at, want, e.Reason, e.Reasoning)
			}
		}
	}
}

func TestRollbackWaitsWhileTimeMayTell(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		world
		until int
	}{
		"not up yet":               {world{fresh: one(startsIn(forever))}, 600},
		"with the tool's deadline": {world{fresh: one(startsIn(forever)), deadline: 420}, 420},
		"while no one is served":   {world{fresh: one(startsIn(forever)), old: []pod{}}, 300},
		"all turn unready":         {world{fresh: pod{main: failsProbe(60)}.times(2), old: []pod{}, finishedAt: 9}, 660},
		"all crash late":           {world{fresh: pod{main: crashes{from: 300, until: forever, after: 2}.run}.times(2), old: []pod{}, finishedAt: 9}, 900},
	} {
		if got, at, e := c.judge(t); got != "auto" || at != c.until {
			t.Errorf("%s: %s at %ds: %s %v", name, got, at, e.Reason, e.Reasoning)
		}
	}
}

func TestOrdinaryLifeNeverRollsBack(t *testing.T) {
	seeds := uint64(60)
	if testing.Short() {
		seeds = 8
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 1))
		w, at := world{finishedAt: r.IntN(2) * 200, seenSince: r.IntN(2) * r.IntN(600)}, 200+r.IntN(400)
		for range 1 + r.IntN(2) {
			born, readyIn := r.IntN(60), r.IntN(2)*r.IntN(90)
			lives := []pod{
				{main: startsIn(readyIn)},
				{main: crashes{until: born + r.IntN(75), after: 1 + r.IntN(12), readyIn: readyIn}.run},
				{main: crashes{until: born + r.IntN(300), after: 1 + r.IntN(12), readyIn: readyIn}.run, probe: 420},
				{main: crashes{from: at, until: at + r.IntN(70), after: 1 + r.IntN(12), readyIn: readyIn}.run},
				{main: failsProbe(at, at+r.IntN(120))},
				{main: crashes{from: at, until: forever, after: 1}.run, endsAt: at},
				{sidecar: crashes{from: r.IntN(at), until: forever, after: 1 + r.IntN(200), readyIn: readyIn}.run},
				{main: waits("ErrImagePull", "dial tcp: i/o timeout")},
				{init: startsIn(forever), main: waits("PodInitializing", "")},
				{lostAt: at},
				{status: noRoom},
			}
			p := lives[r.IntN(len(lives))]
			p.born = born
			w.fresh = append(w.fresh, p.times(1+r.IntN(2))...)
		}
		if got, at, e := w.judge(t); got == "auto" {
			t.Errorf("seed %d, at %ds: %s", seed, at, e.Reason)
		}
	}
}

func TestTerminationMessageIsShortQuotedText(t *testing.T) {
	noise := "\x1b[2J\"\n" + strings.Repeat("ü\u202e\x00", 700) + " the cause"
	_, _, e := world{fresh: one(crashes{until: forever, after: 2, reason: "StartError", message: noise}.run)}.judge(t)
	if len(e.Reason) > 600 || strings.ContainsAny(e.Reason, "\x1b\n\x00\u202e") || strings.Count(e.Reason, `"`) != 4 || !strings.HasSuffix(e.Reason, `the cause".`) {
		t.Errorf("%d bytes: %s", len(e.Reason), e.Reason)
	}
}
