package repotest

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// lastRelease is the one whose names must remain. The stored data of all must open.
const lastRelease = "46f58c76"

// releasedSums pins the files in testdata/released. Only the released build could write them, so no sum ever changes.
var releasedSums = map[string]string{
	"7161eb92/folded.jsonl.gz": "e0d0d4f99a64d4aae3a7b77371d98dd005667075dbf1ecef50b3d9c488153045",
	"7161eb92/journal.txt.gz":  "ba2bac6ef962f554a8cc613c00eaada4835a41e539da6731f63958951b72ca6b",

	"2793bf27/folded.jsonl.gz": "2ed13b7752ba97ea64edb77e8f1b666a717c2e19874e9454da8a2d3fa595767b",
	"2793bf27/store.backup":    "fb0d449a0e38f509a8913421b97b72c80cc029c6d0960dd04e52fd9e8d7a4eb2",
	"2793bf27/store.zip":       "a11f168af06c3bac7b60272d3fb65e57bd22f6e24a5729d2057590fd55efca0f",
	"2793bf27/stored.txt":      "599745ce4dd62df7aae9a55bbf2c38e3bf025485d40d3c6e177cf2f811f8a221",

	"78288b18/folded.jsonl.gz": "f8e368916402d72b91a5bc9ab3a61061ab68f6a534363e64e85ccf1b12b6c899",
	"78288b18/store.backup":    "4ebe7b7377552dee9ca6bc45397ed492a8dd77afe9b5d3802d9515e7989ee3ce",
	"78288b18/store.zip":       "51093105709c3e179a0f3153d50d91b82246a493b7ed6872d63ae57fed2812c0",
	"78288b18/stored.txt":      "3fa413bcd7d9c18d51e07c0d95237231916e30cc4ede86e658ee2116e6a03a32",

	"78c15f63/folded.jsonl.gz": "5b74dff114c19e3036022aafa2b5a3c5c1d4bc1119b273f5a8341442cb17d2ec",
	"78c15f63/store.backup":    "9c0050ea23184b71ff129bc9a680387336951d0bbfd264d7cc9ba350f26b46b2",
	"78c15f63/store.zip":       "d3ed0c98c9ea52e9f937c48671c88609a4c09853317b4b60f03e8a3735813a30",
	"78c15f63/stored.txt":      "1f7bb3312e7ec85233594c952cbedd8a808a39c8e54710fa9cb640ee0e2e2375",

	"949e6433/folded.jsonl.gz": "2a7fb3dc16904c28ceab157728f6298b4f335586f39efe53bf3b5533ab467adf",
	"949e6433/store.backup":    "7fa65e5096f307b3b557bb2ad95e956f65f26cd6b41b110bf889a573661cd3ae",
	"949e6433/store.zip":       "e6c4655ae3d2e46c325203b5ef2fb916ca93dee01d7c23991e5d548dc3e2c83f",
	"949e6433/stored.txt":      "731f156af3a7f3bf46a99f5ec83f05f738b5a0a2802b98463150db6fb9880623",

	"9c79de88/folded.jsonl.gz": "ca45ca1a015ddc084c4f32394c8a3df5b6a847bb9454dc37d259b6bd5c574159",
	"9c79de88/store.backup":    "2a7ea4a95018f138937f7aa225bafda502768fc2ba6f5f37ff12d05bfb62c4d4",
	"9c79de88/store.zip":       "44c2f8f927c1399bf19e6b4a64a666c120a2689777c807de061c9c4eaf58f295",
	"9c79de88/stored.txt":      "fa35c30b909650c28e9b0807fc11932f9535befb7114ad57137ba55ecbfb755c",

	"46f58c76/commands.txt":    "7f647c52c69d20350a84c7361047e59992541529571f6dfb82a2561e1ef20be8",
	"46f58c76/folded.jsonl.gz": "0fe7cc7c64e85f07d84fca37a16ff53ab568bb4d5b7acd3a6d9d38925b877bd0",
	"46f58c76/json.txt":        "f168c59aa7a20f011c7b2860bfd5f64180fe2d75ace960d99eb92ad2ff4ebe7d",
	"46f58c76/keys.txt":        "6d1bcf92131e65534731a7482bbf6e8088665bc52a063a0895694c7a3e7afd23",
	"46f58c76/manual.jsonl.gz": "ad2af8d074059459d9252008163a6aec53cbc2e3b44a139cc20215bdf0eaa822",
	"46f58c76/metrics.txt":     "33aaafdc959ee00d25ece6f350d5e0b468919590cc2b87fd1485775b7f5c0ce3",
	"46f58c76/plantests.zip":   "d6339e6b04e3434801a74354d7dfede3dfd1df61878e14586b8b9d6ec98d34f9",
	"46f58c76/routes.txt":      "00efd17828c352c9f48838cd99e2e2375c40997fd6ab8d1ca6905ad5ac37169c",
	"46f58c76/store.backup":    "d231bdeeef348f9c234d5566c5102dc7410a376990df4ad327ba95d50dde9a47",
	"46f58c76/store.zip":       "c08d046522ff6bdcdc6771ead65df351f3a178346fed4b66d3a821e1dd8ad71b",
	"46f58c76/stored.txt":      "48b38005c074d785a4599e41256284229b80fc68cdc4ee8ee926b7226dc94a32",
	"46f58c76/subjects.txt":    "15182e590e70447bedebc322b166927fd79b3f6385d9cd87e4e353c94216b3b4",
	"46f58c76/wire.txt":        "440bb8f23c94840234163fbc9cbe3b4a3e7cd6f04e79d6a2ddc8f7c1b3de4700",
}

func TestReleasedFilesAreAsRecorded(t *testing.T) {
	for name, want := range releasedSums {
		if fmt.Sprintf("%x", sha256.Sum256(readReleased(t, name))) != want {
			t.Errorf("testdata/released/%s has changed: restore it, and change the code instead", name)
		}
	}
}

func readReleased(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(repositoryRoot, "testdata", "released", name))
	testkit.StopOn(t, err)
	return data
}

func readReleasedLines(t *testing.T, name string) []string {
	t.Helper()
	data := readReleased(t, name)
	if filepath.Ext(name) == ".gz" {
		unpacked, err := gzip.NewReader(bytes.NewReader(data))
		testkit.StopOn(t, err)
		data, err = io.ReadAll(unpacked)
		testkit.StopOn(t, err)
	}
	return strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")
}

func readReleasedList(t *testing.T, list string) []string {
	t.Helper()
	return readReleasedLines(t, lastRelease+"/"+list)
}
