package repotest

import (
	"errors"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

// completeExamples turns the blocks "toml daemon add" and "toml plan add" into whole files. They add to those of the quick start,
// which each page begins with. Additions to the config file last for the rest of the page.
func completeExamples(t *testing.T, page, quickStart manual.Page) []manual.Block {
	t.Helper()
	var blocks []manual.Block
	files := map[string]string{}
	for _, block := range quickStart.Blocks {
		if strings.HasPrefix(block.Info, "toml ") {
			blocks, files[block.Info] = append(blocks, block), block.Text
		}
	}
	for _, block := range page.Blocks {
		if kind, isAddition := strings.CutSuffix(block.Info, " add"); isAddition {
			var whole, added map[string]any
			err := errors.Join(toml.Unmarshal([]byte(files[kind]), &whole), toml.Unmarshal([]byte(block.Text), &added))
			if err != nil {
				t.Fatalf("%s: %v", page.LocationOfLine(block.StartLine), err)
			}
			addKeys(whole, added)
			text, _ := toml.Marshal(whole)
			block.Info, block.Text = kind, string(text)
		}
		if block.Info == "toml daemon" {
			files[block.Info] = block.Text
		}
		blocks = append(blocks, block)
	}
	return blocks
}

func addKeys(whole, added map[string]any) {
	for key, value := range added {
		old, wasTable := whole[key].(map[string]any)
		if table, isTable := value.(map[string]any); isTable && wasTable {
			addKeys(old, table)
		} else {
			whole[key] = value
		}
	}
}
