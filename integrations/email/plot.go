package email

import (
	"bytes"
	"context"
	"time"

	"github.com/wneessen/go-mail"

	"github.com/bakewatch/bakewatch/actions"
)

// maxWaitForPlot is many times what drawing takes. Unlike a chat, a mail can't get its plot later.
const maxWaitForPlot = 500 * time.Millisecond

const plotContentID = "plot@bakewatch"

// embedPlot reports whether the mail now has the message's plot.
func (c *channel) embedPlot(ctx context.Context, msg *mail.Msg, m actions.Message) bool {
	if m.Plot == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, maxWaitForPlot)
	defer cancel()
	png, err := m.Plot.PNG(ctx)
	if err == nil {
		err = msg.EmbedReader("plot.png", bytes.NewReader(png), mail.WithFileContentID("<"+plotContentID+">"), mail.WithFileContentType("image/png"))
	}
	if err != nil {
		c.log.Warn("the mail is sent without its plot", "watch", m.Watch, "service", m.Service, "err", err)
	}
	return err == nil
}
