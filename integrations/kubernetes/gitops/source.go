package gitops

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

const (
	maxDownloadBytes = 64 << 20
	downloadTimeout  = 10 * time.Second
)

// source is what an owner deploys from. Argo CD and Flux go on fetching it during a hold.
type source struct {
	revision      string
	readManifests func(context.Context) ([]any, error) // nil: they can't be read
}

func (c *Client) findSource(ctx context.Context, owner *object, cl *claim) (s source, _ error) {
	if owner.GetKind() == kindApplication {
		if s.revision = comparedRevision(owner); c.argoURL != "" {
			s.readManifests = func(ctx context.Context) ([]any, error) { return c.askArgoCD(ctx, owner, cl) }
		}
		return s, nil
	}
	ref := field[any](owner.Object, "spec", "sourceRef")
	if ref == nil {
		return s, nil
	}
	repository, err := c.get(ctx, Ref{field[string](ref, "kind"), cmp.Or(field[string](ref, "namespace"), owner.GetNamespace()), field[string](ref, "name")})
	if err != nil {
		return s, err
	}
	artifact := field[any](repository.Object, "status", "artifact")
	return source{field[string](artifact, "revision"), func(ctx context.Context) (manifests []any, _ error) {
		err := c.download(ctx, field[string](artifact, "url"), http.Header{}, func(body io.Reader) (err error) {
			manifests, err = readArtifact(body, field[string](owner.Object, "spec", "path"))
			return err
		})
		return manifests, err
	}}, nil
}

// comparedRevision returns the commits that an Application's status is about.
func comparedRevision(app *object) string {
	revision := field[string](app.Object, "status", "sync", "revision")
	for _, ofOneSource := range field[[]any](app.Object, "status", "sync", "revisions") {
		revision += fmt.Sprint(" ", ofOneSource)
	}
	return revision
}

// askArgoCD returns what a claim is about as Argo CD renders it from Git: the workload's images, or the workload and ConfigMaps.
func (c *Client) askArgoCD(ctx context.Context, app *object, cl *claim) (rendered []any, _ error) {
	query := url.Values{"appNamespace": {app.GetNamespace()}, "revision": {field[string](app.Object, "status", "sync", "revision")}}
	address := fmt.Sprintf("%s/api/v1/applications/%s/manifests?%s", strings.TrimSuffix(c.argoURL, "/"), url.PathEscape(app.GetName()), query.Encode())
	var answer struct{ Manifests []string }
	header := http.Header{"Authorization": {"Bearer " + c.argoToken.Reveal()}}
	if err := c.download(ctx, address, header, func(body io.Reader) error { return json.NewDecoder(body).Decode(&answer) }); err != nil {
		return nil, err
	}
	workload := ParseRef(cl.Workload)
	for _, text := range answer.Manifests {
		var m object
		if m.UnmarshalJSON([]byte(text)) != nil || cmp.Or(m.GetNamespace(), workload.Namespace) != workload.Namespace {
			continue
		}
		isWorkload := m.GetKind() == workload.Kind && m.GetName() == workload.Name
		if cl.Config != nil && (isWorkload || m.GetKind() == "ConfigMap") {
			m.SetName(generatedSuffix.ReplaceAllString(m.GetName(), ""))
			rendered = append(rendered, m.Object)
		} else if isWorkload {
			for _, container := range field[[]any](m.Object, "spec", "template", "spec", "containers") {
				rendered = append(rendered, field[string](container, "image"))
			}
		}
	}
	if !slices.ContainsFunc(rendered, func(m any) bool { return field[string](m, "kind") == workload.Kind }) {
		rendered = append(rendered, unreadable) // no configuration is seen, which is no fix
	}
	return rendered, nil
}

func (c *Client) download(ctx context.Context, address string, header http.Header, read func(io.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	request.Header = header
	response, err := c.http.HTTPClientWithoutTimeout().Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answered with status %d", request.URL.Host, response.StatusCode)
	}
	return read(io.LimitReader(response.Body, maxDownloadBytes))
}
