package git

import (
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/git/internal/forge"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/commitstatus"
)

// statusChannel implements commitstatus.Channel.
type statusChannel struct {
	repositories map[string]string // by service
	finalIn      []string          // empty: it sets every status
	login        *factory          // its own, so that its pause for a rate limit never holds a rollback
}

// NewChannel implements commitstatus.Options.
func (o *statusOptions) NewChannel() (commitstatus.Channel, error) {
	c := &statusChannel{repositories: o.Services, finalIn: o.FinalIn, login: &factory{options: o.toExecutorOptions()}}
	token, err := c.login.readTokenOffline()
	if err != nil {
		return nil, err
	}
	for service := range o.Services {
		if _, err := c.newForge(service, token); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (c *statusChannel) HasRepository(service string) bool { return c.repositories[service] != "" }

func (c *statusChannel) Choose(s commitstatus.Status) (commitstatus.Status, bool) {
	if len(c.finalIn) == 0 {
		return s, true
	}
	s, isFinal := s.IfFinal()
	return s, isFinal && slices.Contains(c.finalIn, s.Environment)
}

func (c *statusChannel) SetStatus(ctx context.Context, service string, s commitstatus.Status) error {
	f, err := c.connect(ctx, service)
	if err != nil {
		return err
	}
	return f.SetStatus(ctx, s)
}

func (c *statusChannel) CheckAccess(ctx context.Context, service string) error {
	f, err := c.connect(ctx, service)
	if err != nil {
		return err
	}
	return f.CheckStatusAccess(ctx)
}

func (c *statusChannel) connect(ctx context.Context, service string) (*forge.Forge, error) {
	token, err := c.login.obtainToken(ctx, c.repositories[service])
	if err != nil {
		return nil, err
	}
	return c.newForge(service, token)
}

func (c *statusChannel) newForge(service string, token outbound.Secret) (*forge.Forge, error) {
	cfg, err := c.login.newForgeConfig(c.repositories[service], token)
	if err != nil {
		return nil, err
	}
	cfg.IsForStatuses = true
	return forge.New(cfg)
}
