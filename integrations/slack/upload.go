package slack

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
)

const (
	uploadTimeout        = 30 * time.Second
	maxConcurrentUploads = 4 // in a large outage, plots must not crowd out pages
	maxAltTextLength     = 250
)

// startPlotUpload adds the plot of a message that was posted to its thread. Nothing waits for it, and it is tried once.
func (b *botNotifier) startPlotUpload(ctx context.Context, m actions.Message, threadTS string) {
	log := b.log.With("channel", b.channelID, "watch", m.Watch, "service", m.Service)
	if b.runningUploads.Add(1) > maxConcurrentUploads {
		b.runningUploads.Add(-1)
		log.Warn("slack: the message was posted without its plot, because too many uploads are running")
		return
	}
	go func() {
		defer b.runningUploads.Add(-1)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), uploadTimeout)
		defer cancel()
		if err := b.uploadImage(ctx, m.Plot, threadTS); err != nil {
			log.Warn("slack: the message was posted without its plot", "err", err)
		}
	}()
}

// uploadImage follows https://docs.slack.dev/reference/methods/files.getUploadURLExternal.
func (b *botNotifier) uploadImage(ctx context.Context, image *actions.Image, threadTS string) error {
	png, err := image.PNG(ctx)
	if err != nil {
		return err
	}
	api, description := b.botTokenClient, actions.TruncateText(actions.ToPrintableSingleLine(image.Description), maxAltTextLength)
	file, err := api.callMethod(ctx, "files.getUploadURLExternal", url.Values{"filename": {"plot.png"}, "length": {strconv.Itoa(len(png))}, "alt_txt": {description}})
	if err != nil {
		return err
	}
	to, err := api.parseAndCheckSlackURL(file.UploadURL)
	if err != nil {
		return fmt.Errorf("upload_url: %w", err)
	}
	upload := outbound.Request{Method: http.MethodPost, Endpoint: to, Body: png, Header: http.Header{"Content-Type": {"application/octet-stream"}}}
	if _, err := api.httpClient.DoAndRequire2xx(ctx, upload); err != nil {
		return err
	}
	files, err := json.Marshal([]map[string]string{{"id": file.FileID, "title": "Plot of the breached rule"}})
	if err != nil {
		return err
	}
	_, err = api.callMethod(ctx, "files.completeUploadExternal", url.Values{"files": {string(files)}, "channel_id": {b.channelID}, "thread_ts": {threadTS}})
	return err
}
