package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/internal/commitstatus"
)

// testStatusChannel only reads, because a status can't be deleted.
func (p *Program) testStatusChannel(ctx context.Context, c configuredChannel) error {
	if err := checkRepositories(ctx, c.statusOptions); err != nil {
		return fmt.Errorf("channel %s: %w", c.channelName, err)
	}
	where := "reaches the repositories of " + strings.Join(c.statusOptions.ListServices(), ", ")
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(testMessageDelivery{ChannelName: c.channelName, ChannelKind: c.channelKind, Destination: where})
	}
	out := p.newTerminalPrinter()
	out.printLine(noStyle, "Channel %s (%s) %s.", c.channelName, c.channelKind, where)
	out.printLine(yellowStyle, "No status was set. The next deployment shows whether the token may set one.")
	return nil
}

func checkRepositories(ctx context.Context, options commitstatus.Options) error {
	channel, err := options.NewChannel()
	if err != nil {
		return err
	}
	var errs []error
	for _, service := range options.ListServices() {
		if err := channel.CheckAccess(ctx, service); err != nil {
			errs = append(errs, fmt.Errorf("the repository of %s: %w", service, err))
		}
	}
	return errors.Join(errs...)
}
