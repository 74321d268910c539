package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"
)

// completeExamples turns the blocks "toml daemon add" and "toml plan add" into whole files. They add to those of the quick start,
// which each page begins with. Additions to the config file last for the rest of the page.
func completeExamples(t *testing.T, page, quickStart testedMarkdownPage) []codeBlock {
	t.Helper()
	var blocks []codeBlock
	files := map[string]string{}
	for _, block := range quickStart.codeBlocks {
		if strings.HasPrefix(block.infoString, "toml ") {
			blocks, files[block.infoString] = append(blocks, block), block.blockText
		}
	}
	for _, block := range page.codeBlocks {
		if kind, isAddition := strings.CutSuffix(block.infoString, " add"); isAddition {
			var whole, added map[string]any
			err := errors.Join(toml.Unmarshal([]byte(files[kind]), &whole), toml.Unmarshal([]byte(block.blockText), &added))
			if err != nil {
				t.Fatalf("%s: %v", page.locationOfLine(block.startLine), err)
			}
			addKeys(whole, added)
			text, _ := toml.Marshal(whole)
			block.infoString, block.blockText = kind, string(text)
			if kind == "toml daemon" {
				files[kind] = block.blockText
			}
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
