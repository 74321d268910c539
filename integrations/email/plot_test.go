package email

import (
	"errors"
	"log/slog"
	"net/mail"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/panics"
)

func TestMailHasItsPlotInlineOrGoesWithout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		address := &mail.Address{Address: "ana@example.com"}
		c := &channel{sender: address, recipients: []*mail.Address{address}, log: slog.New(slog.DiscardHandler)}
		for name, draw := range map[string]func() ([]byte, error){
			"works":  func() ([]byte, error) { return []byte("PNG"), nil },
			"fails":  func() ([]byte, error) { return nil, errors.New("no font") },
			"panics": func() ([]byte, error) { panic(panics.Deliberate) },
			"hangs":  func() ([]byte, error) { <-t.Context().Done(); return nil, nil },
		} {
			start := time.Now()
			_, raw, err := c.composeMail(t.Context(), "key", actions.Message{Title: "Roll back?", Plot: actions.NewImage("<4.1%", draw)}, start)
			if err != nil || time.Since(start) >= time.Second {
				t.Fatalf("drawing %s: %v after %s", name, err, time.Since(start))
			}
			text := strings.NewReplacer("=\r\n", "", "=3D", "=").Replace(string(raw))
			for _, part := range []string{"multipart/related", `src="cid:plot@bakewatch" alt="&lt;4.1%"`, ": <plot@bakewatch>\r\n", "image/png", "\r\nUE5H"} {
				if strings.Contains(text, part) != (name == "works") {
					t.Errorf("drawing %s: %q in %s", name, part, text)
				}
			}
		}
	})
}
