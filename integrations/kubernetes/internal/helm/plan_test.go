package helm

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func parse(t *testing.T, number int, manifest, hooks string) Revision {
	t.Helper()
	r, err := parseRevision(number, "shop", fmt.Appendf(nil, "manifest: %+q\nhooks: [%s]", "---\n# Source: ä😀\n---\n"+manifest, hooks))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func document(kind, metadata, fields string) string {
	version := map[string]string{"Deployment": "apps/v1", "StatefulSet": "apps/v1", "CronJob": "batch/v1"}[kind]
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: web, %s}, %s}\n---\n", cmp.Or(version, "v1"), kind, metadata, fields)
}

func running(kind, tag, spec string) string {
	return document(kind, "", fmt.Sprintf("spec: {template: {spec: {containers: [{name: app, image: 'web:%s'}]}}, %s}", tag, spec))
}

func TestOnlyWorkloadsCronJobsAndConfigMapsChangeWithoutAPerson(t *testing.T) {
	t.Parallel()
	const gone = "---"
	bad, good := running("Deployment", "2", "replicas: 3"), running("Deployment", "1", "replicas: 2")
	secret, rotated := document("Secret", "", "data: {a: b}"), document("Secret", "", "data: {a: c}")
	for name, c := range map[string]struct{ current, target, live, want string }{
		"a workload":             {bad, good, "", ""},
		"one that went alone":    {bad, good, running("Deployment", "1", "replicas: 3"), ""},
		"one deployed again":     {bad, good, running("Deployment", "3", "replicas: 3"), "overwrite the Deployment web, which was deployed outside Helm"},
		"one scaled by hand":     {bad, good, running("Deployment", "2", "replicas: 9"), "reset the replicas of the Deployment web, which was scaled outside Helm"},
		"one with an autoscaler": {running("Deployment", "2", ""), running("Deployment", "1", ""), bad, ""},
		"one deleted by hand":    {bad, good, gone, "create the Deployment web again"},
		"a new workload":         {bad, "", "", "delete the Deployment web"},
		"fewer members":          {running("StatefulSet", "1", "replicas: 5"), running("StatefulSet", "1", "replicas: 3"), "", "scale down the StatefulSet web, whose pods may hold data"},
		"other claims":           {running("StatefulSet", "1", "volumeClaimTemplates: [{}]"), running("StatefulSet", "1", ""), "", "change the volume claims of the StatefulSet web"},
		"a new ConfigMap":        {document("ConfigMap", "", ""), "", "", ""},
		"a CronJob":              {running("CronJob", "2", ""), running("CronJob", "1", ""), "", ""},
		"an irreversible one":    {document("CronJob", "annotations: {bakewatch.dev/reversible: 'false'}", ""), running("CronJob", "1", ""), "", "change the CronJob web, which is declared irreversible"},
		"labels":                 {document("Secret", "labels: {chart: b}, annotations: {}", "data: {a: b}"), secret, "", ""},
		"annotations":            {document("Service", "annotations: {internal: b}", ""), document("Service", "", ""), "", "change the Service web"},
		"a changed password":     {rotated, secret, "", "change the Secret web"},
		"one rotated by hand":    {secret, secret, rotated, "overwrite the Secret web, which was edited outside Helm"},
		"a Secret in a list":     {document("List", "", "items: [{apiVersion: v1, kind: Secret, metadata: {name: db}}]"), "", "", "delete the Secret db"},
		"a new volume":           {document("PersistentVolumeClaim", "", ""), "", "", "delete the PersistentVolumeClaim web"},
		"one that Helm keeps":    {document("PersistentVolumeClaim", "annotations: {helm.sh/resource-policy: keep}", ""), "", "", ""},
		"another group's kind":   {strings.Replace(bad, "apps", "db.example", 1), strings.Replace(good, "apps", "db.example", 1), "", "change the Deployment web"},
	} {
		p := Plan{Current: parse(t, 2, c.current, ""), Target: parse(t, 1, c.target, "")}
		pair := pairObjects(p.Current, p.Target)[0]
		live := cmp.Or(parse(t, 0, cmp.Or(c.live, c.current), "").objects...)
		got := strings.Join(p.listRisks([]observation{{pair, live, pair.target}}), " ")
		if strings.TrimSuffix(strings.TrimPrefix(got, "Helm would "), ".") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestThePlanGoesToTheRevisionThatDeployedTheTarget(t *testing.T) {
	t.Parallel()
	for history, want := range map[string]string{
		"2:bad:deployed 1:good:superseded":                    "1 [] <nil>",
		"3:bad:deployed 2:good:superseded 1:good:superseded":  "2 [] <nil>",
		"3:bad:failed 2:good:failed 1:good:deployed":          "1 [] <nil>",
		"3:bad:deployed 2:bad:superseded 1:good:superseded":   "1 [] <nil>",
		"3:bad:deployed 2:other:superseded 1:good:superseded": "1 [Helm would undo several upgrades",
		"2:bad:pending-upgrade 1:good:deployed":               "1 [] revision 2 is pending-upgrade",
		"9:bad:deployed 8:bad:superseded":                     "0 [] it has no revision to roll back to: none from 8 on",
		"1:bad:deployed":                                      "0 [] it has no revision to roll back to, because this is its first",
		"2:good:deployed 1:good:superseded":                   "0 [] " + ErrNotReleased.Error(),
	} {
		var records []Record
		revisions := map[int]Revision{}
		for line := range strings.FieldsSeq(history) {
			var r Record
			var tag string
			fmt.Sscan(strings.ReplaceAll(line, ":", " "), &r.Number, &tag, &r.Status)
			records, revisions[r.Number] = append(records, r), parse(t, r.Number, running("Deployment", tag, ""), "")
		}
		has := func(tag string) func(Revision) bool {
			return func(r Revision) bool {
				return strings.Contains(fmt.Sprint(r.Template(workload.ID{Kind: "Deployment", Namespace: "shop", Name: "web"})), tag)
			}
		}
		p, err := findPlan(records, func(number int) (Revision, error) { return revisions[number], nil }, has("bad"), has("good"))
		if got := fmt.Sprint(p.Target.Number, p.listRisks(nil), err); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", history, got, want)
		}
	}
}

func TestThePlanNamesWhatChangedAndRan(t *testing.T) {
	t.Parallel()
	hook := func(kind, event, phase string) string {
		return fmt.Sprintf("{manifest: %q, events: [%s], phase: %q},", document(kind, "", ""), event, phase)
	}
	manifest := func(tag string) string {
		return running("Deployment", tag, "") + running("CronJob", tag, "") + running("StatefulSet", "1", "")
	}
	p := Plan{
		Current: parse(t, 2, manifest("2"), hook("Job", "pre-upgrade", "Succeeded")+hook("Pod", "post-upgrade, pre-rollback", "")),
		Target:  parse(t, 1, manifest("1"), hook("Job", "post-rollback", "")+hook("Pod", "test", "")),
	}
	const want = "[{Deployment shop/web Deployment shop/web}] [web] [Job web] [Helm would run the hook Job web.]"
	if got := fmt.Sprint(p.Moves(), p.CronJobs(), p.UpgradeHooks(), p.listRisks(nil)); got != want {
		t.Errorf("got %s", got)
	}
}

func TestAStepIsDoneOnlyByARollbackToItsTarget(t *testing.T) {
	t.Parallel()
	step, _ := ParseStep(Release{Namespace: "shop", Name: "store"}.NewStep(Plan{Current: Revision{Number: 5}, Target: Revision{Number: 4}}, nil).String())
	for newest, want := range map[Record]Progress{
		{Number: 5, Status: "deployed"}:                                       NotBegun,
		{Number: 6, Status: "pending-rollback", Description: "Rollback to 4"}: Begun,
		{Number: 7, Status: "deployed", Description: "Rollback to 4"}:         Done,
		{Number: 6, Status: "deployed", Description: "Rollback to 3"}:         Obsolete,
		{Number: 6, Status: "pending-upgrade"}:                                Obsolete,
		{Number: 1, Status: "deployed"}:                                       Obsolete,
	} {
		if got := step.Progress(newest); got != want {
			t.Errorf("%+v: got %d, want %d", newest, got, want)
		}
	}
}

func TestErrorsNameObjectsAndNoValues(t *testing.T) {
	t.Parallel()
	r := parse(t, 1, document("Secret", "", "data: {a: aHVudGVyMg==}, stringData: {url: 'db://me:s3cret@host'}"), "")
	for message, want := range map[string]string{
		`cannot patch "web" with kind Secret: Invalid value: "live \" one": too long`: `cannot patch "web" with kind Secret: Invalid value: …: too long`,
		"denied: hunter2, aHVudGVyMg and s3cret are weak.":                            "denied: …, … and … are weak.",
		"Invalid value: core.Spec{Pin:1234,\n}":                                       "Invalid value: core.Spec…",
		"spec is immutable\n- 1234\n+ 5678":                                           "spec is immutable…",
	} {
		if got := redact(message, r); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if _, err := parseRevision(1, "shop", []byte(`manifest: "password: hunter2"`)); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v", err)
	}
}
