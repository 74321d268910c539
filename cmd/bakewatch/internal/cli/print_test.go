package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

func TestPrinter(t *testing.T) {
	rows := []tableRow{
		{style: redStyle, cells: []string{"breached", "5xx", "4.1% > 1%"}},
		{cells: []string{"healthy", "latency", "ok"}},
	}
	tests := map[string]struct {
		terminal, styled bool
		want             string
	}{
		"terminal": {
			terminal: true, styled: true,
			want: "\x1b[2mVERDICT   RULE     WHY\x1b[0m\n\x1b[31mbreached  5xx      4.1% > 1%\x1b[0m\nhealthy   latency  ok\n",
		},
		"terminal without colors": {
			terminal: true,
			want:     "VERDICT   RULE     WHY\nbreached  5xx      4.1% > 1%\nhealthy   latency  ok\n",
		},
		"pipe": {
			want: "breached\t5xx\t4.1% > 1%\nhealthy\tlatency\tok\n",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var got bytes.Buffer
			terminalPrinter{writer: &got, isTerminal: test.terminal, usesStyles: test.styled}.printTable("", []string{"VERDICT", "RULE", "WHY"}, rows)
			if got.String() != test.want {
				t.Errorf("got:\n%q\nwant:\n%q", got.String(), test.want)
			}
		})
	}
}

func TestFormatTimes(t *testing.T) {
	for want, at := range map[string]time.Time{"(overdue)": testNow, "(in 5s)": testNow.Add(5 * time.Second)} {
		if got := formatDeadline(at, testNow); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
	for want, at := range map[string]time.Time{"(just now)": testNow, "(5s ago)": testNow.Add(-5 * time.Second)} {
		if got := formatTimeWithAge(at, testNow); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
	if got := formatTime(testNow, testNow.AddDate(0, 0, 1)); got != "2026-11-23 12:00" {
		t.Errorf("got %q for another day", got)
	}
}
