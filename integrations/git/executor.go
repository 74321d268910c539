package git

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/git/internal/forge"
	"github.com/bakewatch/bakewatch/integrations/git/internal/repo"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/proposal"
)

// BuildExecutorFactory makes sure that the credentials can be read.
func (o *options) BuildExecutorFactory(string, *slog.Logger) (actions.ExecutorFactory, error) {
	for _, repository := range o.Repositories {
		if _, err := o.connect(repository); err != nil {
			return nil, err
		}
	}
	return &factory{options: o}, nil
}

// connection reaches one repository.
type connection struct {
	*repo.Remote
	forge *forge.Forge // nil: there are no pull requests
}

// connect reads the token each time, because those of apps expire within an hour.
func (o *options) connect(address string) (c connection, err error) {
	if address, err = o.findRepository(address); err != nil {
		return c, err
	}
	token, err := outbound.ReadSecret("token", o.TokenFile, o.TokenEnv)
	if err != nil {
		return c, err
	}
	client, err := outbound.NewClient(outbound.Config{Timeout: 30 * time.Second, TLS: o.TLS, ProxyURL: o.ProxyURL, SecretsToRedact: []outbound.Secret{token}})
	if err != nil {
		return c, err
	}
	c.Remote, err = repo.NewRemote(repo.Config{
		URL: address, Username: o.Username, Token: token, SSHKeyFile: o.SSHKeyFile, KnownHostsFile: o.KnownHostsFile,
		HTTP: client.HTTPClientWithoutTimeout(), MaxFetchBytes: int64(o.MaxFetchMiB) << 20,
	})
	if kind := o.forgeOf(address); kind != "" && err == nil {
		c.forge, err = forge.New(forge.Config{Kind: kind, APIURL: o.APIURL, RepositoryURL: address, Token: token, Client: client})
	}
	return c, err
}

type factory struct {
	*options
	clones        clones
	listNeighbors func(environment string) []proposal.Neighbor // nil outside the daemon
}

// NewExecutor makes the executor for one subject.
func (f *factory) NewExecutor(values map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	with, err := decodeRollbackOptions(values, subject.Service, subject.Environment)
	return &executor{f, with, subject}, err
}

// Describe says in one line what a rollback does.
func (*factory) Describe() string { return "takes the version back in Git" }

type executor struct {
	*factory
	with    rollbackOptions
	subject actions.RollbackSubject
}

// Advance implements proposal.Proposer.
func (x *executor) Advance(ctx context.Context, r proposal.Request) (status proposal.Status, err error) {
	switch r.Last.Problem = ""; r.Last.State {
	case proposal.Open:
		status, err = x.followPullRequest(ctx, r)
	case proposal.Agreed:
		status, err = x.lookForUndo(ctx, r)
	default:
		status, err = x.propose(ctx, r)
	}
	return status, classify(ctx, err)
}

// classify marks what isn't from a server: such errors are about files or options, and nothing was written.
func classify(ctx context.Context, err error) error {
	switch {
	case err == nil, isFromServer(err):
		return err
	case ctx.Err() != nil:
		return actions.MarkErrorSafeToRetry(err)
	}
	return actions.MarkErrorPermanent(err)
}

func isFromServer(err error) bool {
	_, isClassed := errors.AsType[*actions.Error](err)
	return isClassed
}

// Rollback succeeds only if Git names the target. The runner calls Advance instead, which can wait for people.
func (x *executor) Rollback(ctx context.Context, key string) error {
	status, err := x.Advance(ctx, proposal.Request{Key: key})
	if err == nil && status.State != proposal.Agreed {
		return actions.MarkErrorPermanent(errors.New(status.Text))
	}
	return err
}

// LiveVersion can't tell: Git only says what should be live.
func (*executor) LiveVersion(context.Context) (string, error) {
	return "", actions.ErrLiveVersionNotConfigured
}

// IsIdempotent is true, because the key is in the name of the branch and in the commit.
func (*executor) IsIdempotent() bool { return true }
