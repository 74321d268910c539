package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/internal/pagers"
	"github.com/bakewatch/bakewatch/internal/paging"
)

// testedKind is one kind of event that a pager has accepted.
type testedKind struct {
	Kind         string `json:"kind"`
	Receipt      string `json:"receipt"`
	CloseReceipt string `json:"closed,omitempty"`
}

// examplesBySeverity continue "as for".
var examplesBySeverity = map[paging.Severity]string{
	paging.Info: "a message to chat", paging.Warning: "an automatic rollback", paging.Critical: "an approval request or a major outage",
}

// testPager resolves each alert before it opens the next. The first is an info, whose receipts the result has as those of any channel.
func (c configuredChannel) testPager(ctx context.Context, pager pagers.Pager, m actions.Message, result testMessageDelivery) (testMessageDelivery, error) {
	title := m.Title
	for _, severity := range []paging.Severity{paging.Info, paging.Warning, paging.Critical} {
		m.Title = fmt.Sprintf("%s. This is the severity %s, as for %s", title, severity, examplesBySeverity[severity])
		m.Alert = paging.Alert{Key: string(severity), Severity: severity, Since: m.At}
		m.Alert.Labels = pager.LabelsOf(m)
		tested, err := c.openAndResolveAlert(ctx, m)
		if err != nil {
			return result, err
		}
		result.Kinds = append(result.Kinds, tested)
	}
	result.Receipt, result.IncidentCloseReceipt = result.Kinds[0].Receipt, result.Kinds[0].CloseReceipt
	m.Title, m.Alert = title+". This is a change event, as for a rollback without an alert", paging.Alert{Step: paging.Record}
	receipt, err := c.sendMessage(ctx, "change", m)
	if receipt != "" {
		result.Kinds = append(result.Kinds, testedKind{Kind: "change", Receipt: receipt})
	}
	return result, err
}

func (c configuredChannel) openAndResolveAlert(ctx context.Context, m actions.Message) (tested testedKind, err error) {
	if err := ctx.Err(); err != nil {
		return tested, err
	}
	sending := context.WithoutCancel(ctx) // so that Ctrl-C leaves no alert open
	tested.Kind, m.Alert.Step = string(m.Alert.Severity), paging.Open
	tested.Receipt, err = c.sendMessage(sending, tested.Kind, m)
	if err != nil {
		return tested, err
	}
	select {
	case <-time.After(c.hold):
	case <-ctx.Done():
	}
	m.Alert.Step = paging.Resolve
	tested.CloseReceipt, err = c.sendMessage(sending, tested.Kind+"-over", m)
	if err != nil {
		return tested, fmt.Errorf("the message was delivered, but closing it failed, so close it yourself: %w", err)
	}
	return tested, nil
}
