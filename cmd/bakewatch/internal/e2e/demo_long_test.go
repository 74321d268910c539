//go:build long

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

func TestDemoWithItsMonthTellsTheSameStoryAndStaysUp(t *testing.T) {
	t.Parallel()
	folder, output := t.TempDir(), &testkit.Output{}
	startBakewatchTestProcess(t, folder, output, []string{"TMPDIR=" + folder}, "demo")
	testkit.ExpectWithin(t, testkit.Patience, "the story ends", func() bool { return strings.Contains(output.String(), "until you press Ctrl-C") })
	for _, want := range []string{"Dashboard: http://127.0.0.1:", "/?as=you", "1.1.0 passes.", "The watch of 1.2.0 ends: it was rolled back."} {
		if !strings.Contains(output.String(), want) {
			t.Errorf("%q is missing in\n%s", want, output)
		}
	}
}

func TestDemoReportHasThePersonsAnswer(t *testing.T) {
	t.Parallel()
	type answer struct {
		args  []string
		typed string
		asked bool // on stderr
	}
	runOverlappingSubtests(t, map[string]answer{
		"automatic answer": {args: []string{"--answer", "keep"}},
		"typed answer":     {typed: "keep\n", asked: true},
	}, func(t *testing.T, test answer) {
		ctx, stop := context.WithTimeout(t.Context(), 3*time.Minute)
		defer stop()
		var out, errs bytes.Buffer
		args := append([]string{"demo", "--once", "--ask", "--output", "json"}, test.args...)
		if code := cli.Run(ctx, args, strings.NewReader(test.typed), &out, &errs); code != 0 {
			t.Fatalf("exit %d\n%s%s", code, &out, &errs)
		}
		var report demo.Report
		if err := json.Unmarshal(out.Bytes(), &report); err != nil {
			t.Fatalf("%v\n%s", err, &out)
		}
		if last := report.Deployments[1]; last.Outcome != "kept" || last.PersonVote != "keep" {
			t.Errorf("%+v", last)
		}
		if strings.Contains(errs.String(), "Question: shop 1.2.0") != test.asked {
			t.Errorf("stderr is\n%s", &errs)
		}
	})
}
