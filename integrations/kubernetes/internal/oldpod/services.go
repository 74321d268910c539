package oldpod

import (
	"fmt"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// metricsName is that of a Service or a port that only Prometheus calls. Queue workers often have one.
var metricsName = regexp.MustCompile(`(^|-)(metrics|prom|prometheus)$`)

type service struct {
	Spec struct {
		Selector labels.Set
		Ports    []struct {
			Name       string
			TargetPort intstr.IntOrString
		}
	}
}

type podTemplate struct {
	Metadata struct{ Labels labels.Set }
	Spec     struct {
		HostNetwork                bool
		InitContainers, Containers []struct{ Ports []port }
	}
}

type port struct {
	Name                    string
	ContainerPort, HostPort int32
}

func (t podTemplate) ports() (all []port) {
	for _, c := range slices.Concat(t.Spec.InitContainers, t.Spec.Containers) {
		all = append(all, c.Ports...)
	}
	return all
}

func (t podTemplate) declares(target intstr.IntOrString) bool {
	return slices.ContainsFunc(t.ports(), func(p port) bool {
		return target == intstr.FromString(p.Name) || target == intstr.FromInt32(p.ContainerPort)
	})
}

func (s service) selects(t podTemplate) bool {
	return len(s.Spec.Selector) > 0 && s.Spec.Selector.AsSelector().Matches(t.Metadata.Labels)
}

// checkServices wants the old pod to get the same requests as the others. Otherwise it could look fine for lack of them.
func (s Situation) checkServices(target workload.Template) error {
	current, old := decode[podTemplate](s.Deployment.Template()), decode[podTemplate](target)
	isServing := false
	for _, object := range s.Services {
		front := decode[service](object.Object)
		if !front.selects(current) || metricsName.MatchString(object.GetName()) {
			continue
		}
		for _, p := range front.Spec.Ports {
			switch {
			case metricsName.MatchString(p.Name):
			case !front.selects(old):
				return fmt.Errorf("the Service %s selects labels that the old pod lacks", object.GetName())
			case current.declares(p.TargetPort) && !old.declares(p.TargetPort):
				return fmt.Errorf("the Service %s leads to the port %s, which the old pod lacks", object.GetName(), &p.TargetPort)
			default:
				isServing = true
			}
		}
	}
	if !isServing {
		return fmt.Errorf("no Service sends requests to %s, other than for metrics", s.Deployment)
	}
	return nil
}
