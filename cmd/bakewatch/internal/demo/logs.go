package demo

import (
	"context"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logsource/memstore"
)

// shopLogs stands in for Loki.
type shopLogs struct {
	store memstore.Store
	url   string
}

// serveShopLogs serves until ctx ends.
func serveShopLogs(ctx context.Context) (*shopLogs, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	logs := &shopLogs{url: "http://" + listener.Addr().String()}
	server := &http.Server{Handler: &logs.store, ReadHeaderTimeout: 5 * time.Second}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	go func() { _ = server.Serve(listener) }() // a failure shows as logs that can't be read
	return logs, nil
}

func (l *shopLogs) addLine(version, line string) {
	l.store.Add(map[string]string{"app": "shop", "version": version}, time.Now(), line)
}

// printLogErrors prints the lines of a message that name errors, because the story tells the rest.
func (s *storyPrinter) printLogErrors(lines []string) {
	for _, line := range lines {
		if strings.Contains(line, " in the sample: ") {
			s.printLine("From the logs: %s", line)
		}
	}
}
