package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// fileLocator is implemented by the options of an executor that changes Git.
type fileLocator interface {
	LocateFiles(service, environment string, with map[string]any) (uniqueNames []string, isUnattended bool)
}

// gitFile is where a plan's version stands for one environment.
type gitFile struct {
	name         string
	isUnattended bool // Bakewatch pushes or merges
}

func (l *planLoader) findFileLocator(executor string) (fileLocator, bool) {
	if l.daemonConfig == nil {
		return nil, false
	}
	locator, ok := l.daemonConfig.Executors[executor].Options.(fileLocator)
	return locator, ok
}

// checkThen checks the executor that changes Git after the rollback.
func (l *planLoader) checkThen(t strict.Table, r rules.RollbackSpec) {
	if _, isGit := l.findFileLocator(r.ExecutorNameIfRollbackImpossible); isGit {
		t.AddError("otherwise", `otherwise: an executor of kind "git" needs a version to roll back to`, "name another executor")
	}
	if r.Then == nil {
		return
	}
	then, errorsBefore := t.Subtable("then"), t.FileErrorCount()
	if l.checkExecutor(then, r.Then.ExecutorName); l.daemonConfig == nil || t.FileErrorCount() > errorsBefore {
		return
	}
	if _, isGit := l.findFileLocator(r.Then.ExecutorName); !isGit {
		then.AddError("use", `then needs an executor of kind "git"`, `add an [executor.NAME] with use = "git" to the config file`)
	} else if _, isGit := l.findFileLocator(r.ExecutorName); isGit {
		t.AddError("then", "this rollback changes Git already", "remove then")
	}
}

// checkGitFiles keeps a breach in one environment from changing another, unless people merge the change.
func (l *planLoader) checkGitFiles(t strict.Table, r rules.RollbackSpec) {
	if r.Then != nil {
		isFoundInCluster := l.daemonConfig != nil && l.daemonConfig.workloadFinders[r.ExecutorName] != nil && r.Then.ExecutorOptions["path"] == nil
		t, r = t.Subtable("then"), rules.RollbackSpec{ExecutorName: r.Then.ExecutorName, ExecutorOptions: r.Then.ExecutorOptions}
		if t.AddJoinedErrors(l.checkSpecWithItsExecutor(r)); isFoundInCluster {
			return
		}
	}
	locator, ok := l.findFileLocator(r.ExecutorName)
	if !ok {
		return
	}
	environments := l.resolvedPlan.CoveredEnvironments
	if len(environments) == 0 {
		environments = l.daemonConfig.KnownEnvironments
	}
	which := rules.JoinAnd(environments)
	if len(environments) == 0 {
		environments, which = []string{"production", "staging"}, "all environments"
	}
	var all []gitFile
	for _, environment := range environments {
		var files []gitFile
		names, isUnattended := locator.LocateFiles(l.resolvedPlan.Service, environment, r.ExecutorOptions)
		for _, name := range names {
			files = append(files, gitFile{name, isUnattended})
		}
		if shareUnattendedFile(all, files) {
			t.AddError("with", fmt.Sprintf("with: %s would change the same file, so people must merge", which),
				`put $environment into path or branch, or set environments = ["NAME"] in the plan, or remove write`)
			return
		}
		all = append(all, files...)
	}
	l.gitFiles = append(l.gitFiles, all...)
}

func shareUnattendedFile(a, b []gitFile) bool {
	return slices.ContainsFunc(a, func(x gitFile) bool {
		return slices.ContainsFunc(b, func(y gitFile) bool { return x.name == y.name && (x.isUnattended || y.isUnattended) })
	})
}
