package kubernetes

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/gitops"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helm"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/holdcopy"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

// NewExecutorKind returns the kind of executor "kubernetes".
func NewExecutorKind() rules.ComponentKind {
	return rules.ComponentKind{
		Name:               "kubernetes",
		NewDefaultOptions:  func() rules.ComponentOptions { return &Options{} },
		NewRollbackOptions: func() rules.ComponentOptions { return &RollbackOptions{} },
	}
}

// Options are the options of an [executor.NAME] with use = "kubernetes".
type Options struct {
	ConnectionOptions
	gitops.ArgoCDOptions

	Helm bool `toml:"helm" json:"helm,omitempty" doc:"Rolls a Helm release back as a whole, with the helm on the PATH. Needs the rights to read Secrets, and to write all that the charts contain."`
}

// Check checks the options.
func (o *Options) Check() error {
	return errors.Join(o.ConnectionOptions.Check(), o.ArgoCDOptions.Check())
}

// WithoutArgoCDAPI returns the options for a dry run, which needs no token for Argo CD.
func (o *Options) WithoutArgoCDAPI() *Options {
	without := *o
	without.ArgoCDOptions = gitops.ArgoCDOptions{Namespace: o.Namespace}
	return &without
}

// RollbackOptions are a plan's `with`.
type RollbackOptions struct {
	Namespace   string `toml:"namespace" json:"namespace,omitempty" doc:"Namespace of the workload. Default: that of the context, or of Bakewatch's pod."`
	Deployment  string `toml:"deployment" json:"deployment,omitempty" doc:"Name of the Deployment. Default: the service."`
	StatefulSet string `toml:"statefulset" json:"statefulset,omitempty" doc:"Name of a StatefulSet, instead of a Deployment."`
	DaemonSet   string `toml:"daemonset" json:"daemonset,omitempty" doc:"Name of a DaemonSet, instead of a Deployment."`
	ArgoRollout string `toml:"rollout" json:"rollout,omitempty" doc:"Name of an Argo Rollout, instead of a Deployment."`
	Container   string `toml:"container" json:"container,omitempty" doc:"Container whose image has the version. Default: the only one, kubectl's default, or the one named like the workload."`
	Hold        string `toml:"hold" json:"hold,omitempty" doc:"\"argocd\" or \"flux\": pauses the tool that manages the workload, until Git names another version."`

	Through           string `toml:"through" json:"through,omitempty" doc:"\"argocd\": rolls the whole sync back through Argo CD's history. Implies the hold. Without a person, it prunes nothing, and changes only workloads, CronJobs and ConfigMaps."`
	RestoreConfigMaps bool   `toml:"restore_configmaps" json:"restore_configmaps,omitempty" doc:"Also undoes the release's edits of ConfigMaps. It leaves a ConfigMap alone if another workload uses it, or if it was edited again. Default: true in a followed cluster."`

	LeaveToHelm *rules.Duration `toml:"leave_to_helm" json:"leave_to_helm,omitempty" doc:"How long after a Helm upgrade a failing rollout is left to Helm, while the old pods serve everyone. Set it above Helm's --timeout, or to 0s if Helm never waits. Default: 6m. At most 30m."`
}

// Check checks the options.
func (o *RollbackOptions) Check() error {
	errs := []error{
		checkName("namespace", o.Namespace), checkName("container", o.Container), checkName("deployment", o.Deployment),
		checkName("statefulset", o.StatefulSet), checkName("daemonset", o.DaemonSet), checkName("rollout", o.ArgoRollout),
		gitops.CheckHoldOption(o.Hold),
	}
	if o.Through != "" && (o.Through != gitops.ArgoCD || o.Hold == gitops.Flux) {
		errs = append(errs, &rules.ConfigKeyError{Key: "through", Err: errors.New(`must be "argocd", without hold = "flux". For Helm and Flux, set helm = true in the executor`)})
	}
	if o.LeaveToHelm != nil && (*o.LeaveToHelm < 0 || *o.LeaveToHelm > rules.Duration(maxLeaveToHelm)) {
		errs = append(errs, &rules.ConfigKeyError{Key: "leave_to_helm", Err: fmt.Errorf("must be between 0s and %s", rules.Duration(maxLeaveToHelm))})
	}
	if kind, name := o.Workload(""); name != o.Deployment+o.StatefulSet+o.DaemonSet+o.ArgoRollout {
		errs = append(errs, &rules.ConfigKeyError{Key: strings.ToLower(kind.Name), Err: errors.New("set only one of deployment, statefulset, daemonset and rollout")})
	}
	return errors.Join(errs...)
}

func checkName(key, name string) error {
	if name != "" && len(validation.IsDNS1123Subdomain(name)) > 0 {
		return &rules.ConfigKeyError{Key: key, Err: fmt.Errorf("%q is not a valid name in Kubernetes", name)}
	}
	return nil
}

// Workload returns the kind and the name of a service's workload.
func (o *RollbackOptions) Workload(service string) (workload.Kind, string) {
	switch {
	case o.StatefulSet != "":
		return workload.StatefulSet, o.StatefulSet
	case o.DaemonSet != "":
		return workload.DaemonSet, o.DaemonSet
	case o.ArgoRollout != "":
		return workload.ArgoRollout, o.ArgoRollout
	}
	return workload.Deployment, cmp.Or(o.Deployment, service)
}

// BuildExecutorFactory reads the cluster's credentials.
func (o *Options) BuildExecutorFactory(name string, log *slog.Logger) (actions.ExecutorFactory, error) {
	connection, err := o.Connect()
	if err != nil {
		return nil, err
	}
	holds := &holdcopy.Cluster{Interface: connection.Client}
	gitOps, err := gitops.NewClient(holds, o.ArgoCDOptions)
	if err != nil {
		return nil, err
	}
	factory := &executorFactory{Connection: connection, gitOps: gitOps, holds: holds, log: log.With("executor", name)}
	if o.Helm {
		factory.helm = helm.NewProgram(o.Kubeconfig, o.findContext())
		factory.helmCaveats = cache.NewExpiring()
	}
	return factory, nil
}

type executorFactory struct {
	*Connection
	gitOps      *gitops.Client
	holds       *holdcopy.Cluster
	helm        *helm.Program   // nil without the option helm
	helmCaveats *cache.Expiring // by release
	copies      ConfigMapStore  // nil outside the daemon
	log         *slog.Logger
}

// NewExecutor makes the executor for one subject.
func (f *executorFactory) NewExecutor(with map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	x := &executor{executorFactory: f, subject: subject, createdAt: time.Now(), refusals: map[string]string{}}
	if err := outbound.DecodeAndCheckRollbackOptions(with, &x.with); err != nil {
		return nil, err
	}
	x.with.Hold = cmp.Or(x.with.Hold, x.with.Through)
	x.namespace = cmp.Or(x.with.Namespace, f.DefaultNamespace)
	x.kind, x.name = x.with.Workload(subject.Service)
	return x, checkName("deployment", x.name)
}

// Describe says in one line what a rollback does.
func (f *executorFactory) Describe() string { return "restores an earlier revision in Kubernetes" }
