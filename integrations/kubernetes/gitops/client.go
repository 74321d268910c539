package gitops

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/holdcopy"
	"github.com/bakewatch/bakewatch/integrations/outbound"
)

// Client holds and resumes owners in one cluster.
type Client struct {
	cluster       dynamic.Interface
	copies        *holdcopy.Cluster // may be nil
	http          *outbound.Client
	argoNamespace string
	argoURL       string
	argoToken     outbound.Secret
}

// NewClient reads the secrets. It sends no request.
func NewClient(cluster dynamic.Interface, argo ArgoCDOptions) (*Client, error) {
	token, err := outbound.ReadSecret("argocd_token", argo.TokenFile, argo.TokenEnv)
	if err != nil {
		return nil, err
	}
	http, err := outbound.NewClient(outbound.Config{TLS: &outbound.TLSOptions{CAFile: argo.CAFile}})
	copies, _ := cluster.(*holdcopy.Cluster)
	return &Client{cluster: cluster, copies: copies, http: http, argoNamespace: cmp.Or(argo.Namespace, "argocd"), argoURL: argo.URL, argoToken: token}, err
}

const (
	kindApplication    = "Application"
	kindApplicationSet = "ApplicationSet"
	kindKustomization  = "Kustomization"
	kindHelmRelease    = "HelmRelease"
)

var apisByKind = map[string]struct {
	group, resource string
	versions        []string // newest first
}{
	kindApplication:    {"argoproj.io", "applications", []string{"v1alpha1"}},
	kindApplicationSet: {"argoproj.io", "applicationsets", []string{"v1alpha1"}},
	kindKustomization:  {"kustomize.toolkit.fluxcd.io", "kustomizations", []string{"v1"}},
	kindHelmRelease:    {"helm.toolkit.fluxcd.io", "helmreleases", []string{"v2", "v2beta2", "v2beta1"}},
	"GitRepository":    {"source.toolkit.fluxcd.io", "gitrepositories", []string{"v1"}},
	"OCIRepository":    {"source.toolkit.fluxcd.io", "ocirepositories", []string{"v1", "v1beta2"}},
	"Bucket":           {"source.toolkit.fluxcd.io", "buckets", []string{"v1", "v1beta2"}},
}

type object = unstructured.Unstructured

// Ref names an object of Argo CD or Flux.
type Ref struct{ Kind, Namespace, Name string }

// String returns a name such as "Application argocd/shop".
func (r Ref) String() string { return fmt.Sprintf("%s %s/%s", r.Kind, r.Namespace, r.Name) }

// ParseRef undoes Ref.String.
func ParseRef(text string) (r Ref) {
	r.Kind, text, _ = strings.Cut(text, " ")
	r.Namespace, r.Name, _ = strings.Cut(text, "/")
	return r
}

func refOf(o *object) Ref { return Ref{o.GetKind(), o.GetNamespace(), o.GetName()} }

func (c *Client) resource(r Ref, version string) dynamic.ResourceInterface {
	api := apisByKind[r.Kind]
	return c.cluster.Resource(schema.GroupVersionResource{Group: api.group, Version: version, Resource: api.resource}).Namespace(r.Namespace)
}

func (c *Client) get(ctx context.Context, r Ref) (o *object, err error) {
	err = fmt.Errorf("the kind of %s isn't supported", r)
	for _, version := range apisByKind[r.Kind].versions {
		if o, err = c.resource(r, version).Get(ctx, r.Name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			break
		}
	}
	return o, err
}

// field returns the zero value if the field is missing or has another type.
func field[T any](value any, path ...string) T {
	for _, name := range path {
		parent, _ := value.(map[string]any)
		value = parent[name]
	}
	typed, _ := value.(T)
	return typed
}
