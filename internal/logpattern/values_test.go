package logpattern

import (
	"testing"
)

func TestValuesAreMaskedToTheirEnd(t *testing.T) {
	for line, want := range map[string]string{
		"can't save Row[name=Doe, Jane, note=two words]: timeout": "can't save Row[name=<*>, note=<*>]: timeout",
		"rejected value [open sesame] [ERR_INPUT]":                "rejected value [<*>] [ERR_INPUT]",
		`bad first name "Jane"`:                                   "bad first name <*>",
		"open /home/jane doe/taxes.pdf: no such file":             "open /home/<*>: no such file",
		"refused X-User-Name: Jane Doe":                           "refused X-User-Name: <*>",
		"bad Authorization: Token open sesame":                    "bad Authorization: <*>",
	} {
		if got := Mask(line); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLevelOfTheStoreCountsIfTheTextHasNone(t *testing.T) {
	for line, want := range map[Line]string{
		{Text: "can't save", Level: "ERROR"}:                                    "can't save",
		{Text: "INFO no error", Level: "error"}:                                 "",
		{Text: "\tat Error.run", Level: "error"}:                                "",
		{Text: `2026-01-05T12:00:00Z ERR error="no such service" routerName=x`}: "no such service",
	} {
		if e := line.parse(); e.isError != (want != "") || e.isError && e.message != want {
			t.Errorf("%+v: got %+v", line, e)
		}
	}
}
