//go:build long

package e2e

import (
	"errors"
	"os"
	"regexp"

	"github.com/nats-io/nats.go"
	"github.com/rogpeppe/go-internal/testscript"
)

// followReadmeInStory takes its texts from the README, so that the example can't go stale.
func followReadmeInStory(ts *testscript.TestScript, _ bool, args []string) {
	readme, err := os.ReadFile(repositoryRoot + "/README.md")
	ts.Check(err)
	find := func(pattern string) []string { return regexp.MustCompile(pattern).FindStringSubmatch(string(readme)) }
	switch args[0] {
	case "plan":
		ts.Check(os.MkdirAll(ts.MkAbs("plans"), 0o700))
		ts.Check(os.WriteFile(ts.MkAbs("plans/shop.toml"), []byte("bake = '2m'\n"+find("(?s)```toml plan\n(.*?)```")[1]), 0o600))
	case "publish":
		command := find(`nats .* pub (\S+) '(.*)'`)
		key, err := nats.NkeyOptionFromSeed(ts.MkAbs("store/nats.nk"))
		ts.Check(err)
		client, err := nats.Connect(regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(ts.ReadFile("store/nats.json")), key)
		ts.Check(err)
		defer client.Close()
		ts.Check(errors.Join(client.Publish(command[1], []byte(command[2])), client.Flush()))
	default:
		title := regexp.QuoteMeta(find(`shop .* It is being rolled back.*`)[0])
		expectNotificationInStory(ts, false, []string{"page", regexp.MustCompile(`[\d,]{2,}`).ReplaceAllLiteralString(title, `[\d.,]+`)})
	}
}
