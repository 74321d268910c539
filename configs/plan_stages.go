package configs

import (
	"fmt"
	"regexp"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// stageNamePattern is like rules.IsValidName, but also allows "25%".
var stageNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/@:+%-]{0,127}$`)

func (l *planLoader) loadStages() {
	for _, t := range l.rootTable.TableArray("stage") {
		var stage rules.StageSpec
		if at := t.StringOrEmpty("at"); at != "" {
			t = t.WithSectionName(fmt.Sprintf("stage %q", strict.ShortenText(at)))
		}
		t.Decode(&stage)
		l.checkStage(t, stage)
		l.resolvedPlan.StageSpecs = append(l.resolvedPlan.StageSpecs, stage)
	}
}

func (l *planLoader) checkStage(t strict.Table, stage rules.StageSpec) {
	switch {
	case stage.StageName == "":
		t.AddError("at", "at is required", `set it to the stage's name in deployment events, such as "25%"`)
	case !stageNamePattern.MatchString(stage.StageName):
		t.AddError("at", fmt.Sprintf("at: %q is not a valid name", strict.ShortenText(stage.StageName)), `use a name or a share, such as "canary" or "25%"`)
	}
	for i, earlier := range l.resolvedPlan.StageSpecs {
		if earlier.StageName == stage.StageName {
			t.AddError("at", fmt.Sprintf("at: stage %d is also named %q", i+1, strict.ShortenText(stage.StageName)), "remove one of them")
			break
		}
	}
	switch {
	case !t.HasKey("bake"):
		t.AddError("bake", "bake is required", `set how long to watch the stage, such as "10m"`)
	case stage.BakeDuration <= 0 || stage.BakeDuration < l.resolvedPlan.EvaluationInterval:
		t.AddError("bake", fmt.Sprintf("bake (%s) must not be shorter than interval (%s)", stage.BakeDuration, l.resolvedPlan.EvaluationInterval), "")
	}
}
