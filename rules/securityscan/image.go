package securityscan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// image says which of the series that a selector matches are about the deployment. A tag alone doesn't: others have it too.
type image struct {
	repository string // empty: all count
	isGuess    bool
	others     []string // have the tag too
}

// addTo says what was judged. If there was a choice, so does a pass.
func (i image) addTo(e *rules.Evaluation) {
	if e.MeasuredValue == nil || i.repository == "" {
		return
	}
	e.Reason += fmt.Sprintf(" Image: %.80s.", i.repository)
	if len(i.others) > 0 {
		e.Reason += " Other images with this tag don't count: " + joinFew(i.others) + "."
	}
	hadChoice := i.isGuess || len(i.others) > 0
	if hadChoice && e.Verdict == rules.VerdictHealthy {
		e.Sign = rules.SignRemark
	}
}

func (i image) filter(samples []rules.Sample) []rules.Sample {
	return slices.DeleteFunc(slices.Clone(samples), func(s rules.Sample) bool {
		return i.repository != "" && cmp.Or(repositoryOf(s), i.repository) != i.repository
	})
}

// namesImages reports whether a selector has a name, a list of names, or a pattern with the service's name, for the repository or its workload.
func namesImages(findings *promql.Selector, service string) bool {
	return slices.ContainsFunc(findings.Matchers(), func(m *labels.Matcher) bool {
		if !slices.Contains(slices.Concat(repositoryLabels, workloadLabels), m.Name) {
			return false
		}
		hasService := strings.Contains(m.Value, "$service") || strings.Contains(m.Value, service)
		isNarrow := len(m.SetMatches()) > 0 || hasService
		return m.Type == labels.MatchEqual || m.Type == labels.MatchRegexp && isNarrow
	})
}

// listNamedImages returns the repositories of a list such as "a|b". Only trivy-operator's counts are known to have series for a clean one.
func listNamedImages(findings *promql.Selector) (names []string) {
	for _, m := range findings.Matchers() {
		if findings.MetricName() == trivyCounts && m.Type == labels.MatchRegexp && slices.Contains(repositoryLabels, m.Name) {
			names = append(names, m.SetMatches()...)
		}
	}
	return names
}

// chooseImage also looks at the scans of the previous version, because the deployment's own may take minutes to appear.
func chooseImage(d rules.Deployment, now, before answers) (image, error) {
	scanned, scannedBefore := listRepositories(now[ofFindings].Samples), listRepositories(before[ofFindings].Samples)
	if len(scanned) == 0 {
		return image{}, nil
	}
	all, workloads := union(scanned, scannedBefore), slices.Concat(now[ofWorkloads].Samples, before[ofWorkloads].Samples)
	candidates := keepOfService(all, d.Service, workloads)
	switch deployed := repositoryOfDeployment(d); {
	case deployed != "":
		candidates = keepAlike(all, deployed)
	case len(candidates) > 0:
	case len(workloads) > 0 && len(scannedBefore) == 0: // they run under other names, and only the tag speaks for them
		candidates = slices.DeleteFunc(all, func(name string) bool { return !strings.Contains(name, d.Service) })
	default:
		candidates = all
	}
	const hint = `Name its repository in findings, as in image_repository="…"`
	current := intersect(scanned, candidates)
	if len(current) == 0 {
		return image{}, rules.NewQueryError(rules.QueryResultEmpty, "there is no scan of this version. Only other images have its tag: %s. %s", joinFew(scanned), hint)
	}
	chosen := image{repository: current[0], isGuess: len(candidates) > 1}
	if len(current) > 1 || chosen.isGuess && !slices.Contains(scannedBefore, chosen.repository) {
		return image{}, rules.NewQueryError(rules.QueryWrongMetric, "it is unknown which of several images was deployed: %s. %s", joinFew(candidates), hint)
	}
	chosen.others = slices.DeleteFunc(scanned, func(name string) bool { return name == chosen.repository })
	return chosen, nil
}

// keepOfService returns the repositories that have the service's name and run under it, or else those with one of these signs.
func keepOfService(repositories []string, service string, workloads []rules.Sample) []string {
	var own []rules.Sample
	for _, s := range workloads {
		hash, isReplicaSet := strings.CutPrefix(s.Labels[workloadLabel], service+"-")
		isOwnWorkload := s.Labels[workloadLabel] == service || isReplicaSet && !strings.Contains(hash, "-")
		if isOwnWorkload || s.Labels[containerLabel] == service {
			own = append(own, s)
		}
	}
	named, running := keepAlike(repositories, service), listRepositories(own)
	if both := intersect(named, running); len(both) > 0 {
		return both
	}
	return union(named, running)
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func intersect(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool { return !slices.Contains(b, name) })
}

// keepAlike allows for what a mirror or an owner puts in front, unless a repository has exactly that name.
func keepAlike(repositories []string, name string) (alike []string) {
	name = strings.ToLower(name)
	if slices.Contains(repositories, name) {
		return []string{name}
	}
	for _, repository := range repositories {
		if strings.HasSuffix(repository, "/"+name) || strings.HasSuffix(name, "/"+repository) {
			alike = append(alike, repository)
		}
	}
	return alike
}

// repositoryOfDeployment is empty if its event names no image. An artifact may be a package or a file.
func repositoryOfDeployment(d rules.Deployment) string {
	name := rules.ParseVersionName(d.Artifact).Image
	switch {
	case d.Image != "":
		return trimReference(d.Image)
	case strings.HasPrefix(d.Artifact, "pkg:oci/"), strings.HasPrefix(d.Artifact, "pkg:docker/"):
		return name
	case name == "", strings.HasPrefix(d.Artifact, "pkg:"), strings.Contains(d.Artifact, "://"), !strings.Contains(d.Artifact, "/"):
		return ""
	}
	return trimReference(d.Artifact)
}

// trimReference returns acme/shop for registry.example.com:5000/acme/shop:1.1@sha256:….
func trimReference(reference string) string {
	reference, _, _ = strings.Cut(reference, "@")
	if host, path, hasPath := strings.Cut(reference, "/"); hasPath && strings.ContainsAny(host, ".:") {
		reference = path
	}
	repository, _, _ := strings.Cut(reference, ":")
	return repository
}

func repositoryOf(s rules.Sample) string { return trimReference(firstValue(s, repositoryLabels)) }

func firstValue(s rules.Sample, names []string) (value string) {
	for _, name := range names {
		value = cmp.Or(value, s.Labels[name])
	}
	return value
}

func listRepositories(samples []rules.Sample) (names []string) {
	for _, s := range samples {
		if name := repositoryOf(s); name != "" {
			names = append(names, name)
		}
	}
	return union(names, nil)
}

func digestOf(d rules.Deployment) string {
	return rules.ParseVersionName(cmp.Or(d.Image, d.Artifact, d.Version)).Digest
}

// keepBuild drops the other builds that had the same tag, if the one with this digest is scanned. A report may name the digest of a platform instead.
func keepBuild(samples []rules.Sample, digest string) []rules.Sample {
	isDeployed := func(s rules.Sample) bool { return s.Labels[digestLabel] == "sha256:"+digest }
	i := slices.IndexFunc(samples, isDeployed)
	if i < 0 {
		return samples
	}
	repository := repositoryOf(samples[i])
	return slices.DeleteFunc(slices.Clone(samples), func(s rules.Sample) bool { return repositoryOf(s) == repository && !isDeployed(s) })
}
