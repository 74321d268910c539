// Package manifests says which plans the workloads in Kubernetes manifests would get, and what is wrong with their
// annotations. It asks no cluster and no Prometheus. Start at Batch.Add and Checker.Check.
package manifests

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/derive"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/rules"
)

// assumedMetrics stand for those that the daemon will find. Without any, rules about requests would go unchecked.
var assumedMetrics = configs.WorkloadMetrics{Preset: "prometheus-http", NamespaceLabel: "namespace", PodLabel: "pod"}

// Checker checks manifests against one config file.
type Checker struct {
	// Namespace is for workloads that name none, as those of helm template often don't.
	Namespace string

	files   configs.LoadedConfig
	plans   []rollouts.Plan
	catalog configs.ComponentCatalog
}

// NewChecker loads the plan files, because they win over a template. listPlans adds the workload of each.
func NewChecker(ctx context.Context, d *configs.DaemonConfig, c configs.ComponentCatalog, listPlans func(configs.LoadedConfig) []rollouts.Plan) *Checker {
	files := configs.LoadPlansOrLastGoodAndStoreNew(ctx, d, c, configs.LoadedConfig{}, nil)
	return &Checker{files: files, plans: listPlans(files), catalog: c}
}

// Result is about one file.
type Result struct {
	WorkloadCount int
	Plans         []rules.Plan // without those that have a mistake
	Unprotected   []derive.Unprotected
	Problems      configs.Problems
}

// Check calls each mistake an error, because it can still be fixed before it is applied.
func (c *Checker) Check(ctx context.Context, f File) (result Result) {
	err := f.readWorkloads(func(m manifest) {
		result.WorkloadCount++
		m.object.SetNamespace(cmp.Or(m.object.GetNamespace(), c.Namespace))
		problems := m.checkAnnotationsAreText()
		if m.object.GetNamespace() == "" {
			problems = append(problems, configs.Problem{Message: "it names no namespace, which decides about its plan", Hint: "add --namespace"})
		}
		if len(problems) == 0 {
			problems = c.addPlan(ctx, m, &result)
		}
		for _, p := range problems {
			p.File, p.SectionName, p.IsWarning = f.name, fmt.Sprintf("%s %.253s", m.kind.Name, m.object.GetName()), false
			p.Line, p.Column = findOriginalPosition(f.cuts, cmp.Or(p.Line, m.node.Line), cmp.Or(p.Column, 1))
			result.Problems = append(result.Problems, p)
		}
	})
	if err != nil {
		return Result{Problems: configs.Problems{{File: f.name, Message: "not valid YAML: " + f.describeError(err), Hint: "render a chart first, with helm template"}}}
	}
	return result
}

// maxProblemsPerWorkload is more than anyone reads.
const maxProblemsPerWorkload = 100

// checkAnnotationsAreText finds false without its quotes, which the API server refuses.
func (m manifest) checkAnnotationsAreText() (problems configs.Problems) {
	for _, annotations := range m.listAnnotations() {
		for i := 0; annotations.Kind == yaml.MappingNode && i+1 < len(annotations.Content); i += 2 {
			name, value := annotations.Content[i].Value, findNode(annotations.Content[i+1])
			if value.ShortTag() != "!!str" && value.ShortTag() != "!!null" && name != "<<" {
				problems = append(problems, configs.Problem{Line: value.Line, Column: value.Column, Message: fmt.Sprintf("the annotation %.128s must be text", name), Hint: "quote it, or begin it with |"})
			}
			if len(problems) == maxProblemsPerWorkload {
				return problems
			}
		}
	}
	return problems
}

// addPlan returns the workload's mistakes, with their lines in the manifest.
func (c *Checker) addPlan(ctx context.Context, m manifest, result *Result) configs.Problems {
	d, reason := c.files.DaemonConfig, "no [events.NAME] follows its namespace"
	for _, source := range d.Events.ClusterSources {
		candidates, _ := rollouts.ListCandidates(ctx, rollouts.Config{ // the lister never fails
			Source: source, Client: lister{manifest: m}, Plans: c.plans, ResolveAliases: c.files.ResolveAliases, Deriver: new(derive.Deriver).ForSource(d, source.Name),
		})
		for _, candidate := range candidates {
			w := derive.ToWorkload(source.Name, candidate)
			if len(d.PrometheusServers) > 0 && candidate.FileLane.Service == "" {
				w.Metrics = assumedMetrics
			}
			plan, problems := c.files.PlanForWorkload(w, candidate.FileLane, c.catalog)
			switch {
			case problems.HasErrors():
				reason = problems[0].Message
			case len(problems) > 0:
				return m.locate(problems)
			case candidate.Obstacle != "":
				reason = candidate.Obstacle
			default:
				result.Plans = append(result.Plans, plan)
				return nil
			}
		}
	}
	result.Unprotected = append(result.Unprotected, derive.Unprotected{Workload: fmt.Sprintf("%s %s/%s", m.kind.Name, m.object.GetNamespace(), m.object.GetName()), Reason: reason})
	return nil
}

// locate moves each problem to the annotation that it is about.
func (m manifest) locate(problems configs.Problems) configs.Problems {
	for i, p := range problems {
		p.Message = strings.TrimPrefix(p.SectionName+": "+p.Message, ": ")
		at := m.findMentionedAnnotation(p.Message)
		switch {
		case p.Line > 0 && at.Style == yaml.LiteralStyle:
			p.Line += at.Line
		case p.Line > 1:
			p.Message, p.Line = fmt.Sprintf("%s (its line %d)", p.Message, p.Line), at.Line
		default:
			p.Line = at.Line
		}
		p.Column = 0
		problems[i] = p
	}
	return problems
}

func (m manifest) findMentionedAnnotation(message string) *yaml.Node {
	name, _, _ := strings.Cut(strings.TrimPrefix(message, "the annotation "), " ")
	return m.findAnnotation(strings.TrimSuffix(name, ":"))
}
