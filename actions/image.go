package actions

import (
	"context"
	"fmt"

	"github.com/bakewatch/bakewatch/internal/panics"
)

// Image illustrates a message, which is complete without it. It is drawn only for channels that can show it.
type Image struct {
	// Description says in words what it shows.
	Description string
	drawPNG     func() ([]byte, error)
}

// NewImage returns an image that isn't drawn yet.
func NewImage(description string, drawPNG func() ([]byte, error)) *Image {
	return &Image{Description: description, drawPNG: drawPNG}
}

// PNG draws the image. It stops waiting when the context ends, and turns a panic into an error: no picture is worth a page.
func (i *Image) PNG(ctx context.Context) ([]byte, error) {
	var png []byte
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer panics.Into(&err)
		png, err = i.drawPNG()
	}()
	select {
	case <-done:
		return png, err
	case <-ctx.Done():
		return nil, fmt.Errorf("drawing took too long: %w", ctx.Err())
	}
}
