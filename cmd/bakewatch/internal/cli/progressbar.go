package cli

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/printable"
)

// progressBar redraws one line on a terminal. Into a log, it writes a line every half minute.
type progressBar struct {
	writer     io.Writer
	isTerminal bool
	now        func() time.Time
	title      string

	mu                 sync.Mutex
	startedAt, drawnAt time.Time
}

func (p *Program) startProgressBar(title string) *progressBar {
	b := &progressBar{writer: printable.Unwrap(p.stderr), isTerminal: isTerminal(p.stderr), now: p.now, title: printable.Line(title), startedAt: p.now(), drawnAt: p.now()}
	if b.isTerminal {
		fmt.Fprint(b.writer, b.title)
	}
	return b
}

const clearLine = "\r\x1b[K"

func (b *progressBar) update(done, total int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now, pause, layout := b.now(), 30*time.Second, "%s\n"
	if b.isTerminal {
		pause, layout = time.Second/5, clearLine+"%s"
	}
	if done == 0 || now.Sub(b.drawnAt) < pause {
		return
	}
	const width = 20
	b.drawnAt = now
	filled, left := width*done/total, now.Sub(b.startedAt)/time.Duration(done)*time.Duration(total-done)
	fmt.Fprintf(b.writer, layout, fmt.Sprintf("%s [%-*s] %d of %d, %s left", b.title, width, strings.Repeat("=", filled), done, total, phrase.Duration(left)))
}

func (b *progressBar) finish() {
	if b.isTerminal {
		fmt.Fprint(b.writer, clearLine)
	}
}
