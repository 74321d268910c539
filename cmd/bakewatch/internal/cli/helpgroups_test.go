package cli

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestHelpHasEachCommandAndFlagOnce(t *testing.T) {
	t.Parallel()
	root := NewRootCommand(NewProgram(nil, nil, nil))
	for _, c := range root.Commands() {
		if count := strings.Count(formatUsage(root), "\n  "+c.Name()+" "); c.IsAvailableCommand() && count != 1 {
			t.Errorf("%s stands %d times", c.Name(), count)
		}
		usage := formatFlags(c)
		if strings.Contains(usage, "help connection") {
			usage += newConnectionTopic().Long
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if lines := regexp.MustCompile(`(?m)^ +(-\w, )?--`+f.Name+`[ \[]`).FindAllString(usage, -1); !f.Hidden && len(lines) != 1 {
				t.Errorf("%s --%s stands %d times", c.Name(), f.Name, len(lines))
			}
		})
	}
}

func TestCommandsOfOtherToolsSuggestOurs(t *testing.T) {
	t.Parallel()
	for theirs, ours := range map[string]string{"status": "show", "pause": "disarm", "promote": "answer", "validate": "check", "silence": "disarm", "mute": "disarm", "ack": "answer"} {
		var out bytes.Buffer
		if code := Run(t.Context(), []string{theirs}, nil, &out, &out); code != 2 || !strings.Contains(out.String(), " "+ours+"\n") || strings.Contains(out.String(), " arm\n") {
			t.Errorf("%s: exit %d: %s", theirs, code, &out)
		}
	}
}
