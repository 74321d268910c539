package repotest

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// releasedSums pins the files in testdata/released. Only the released build could write them, so no sum ever changes.
var releasedSums = map[string]string{
	"7161eb92/api.txtar.gz":    "efa216114f0eade03f293fa3d6bb0a6d5ad5e6af8d8000633830229a9efba8fe",
	"7161eb92/commands.txt":    "55e9348b8f4565b28b39bbdb55303f4f94933b567bb697b22ea26d3cf8a3adf5",
	"7161eb92/folded.jsonl.gz": "e0d0d4f99a64d4aae3a7b77371d98dd005667075dbf1ecef50b3d9c488153045",
	"7161eb92/journal.txt.gz":  "ba2bac6ef962f554a8cc613c00eaada4835a41e539da6731f63958951b72ca6b",
	"7161eb92/json.txt":        "74dbd5a01da64ea84f574fe3dc5d2c231f8148d1b18f27c495b8c7271e1b4341",
	"7161eb92/keys.txt":        "754a3906c89563981c94f11a6058ea02440f8e4a171004de5e77c99922595585",
	"7161eb92/metrics.txt":     "82af75b66f546b7cb78e6d7d86c6bac864331b9c086c9ff3e78740e34e009dc1",
	"7161eb92/routes.txt":      "8adec76a4c63333373bd235b3ed990c3e63c9736e4eebf08095bf4ed23a338ba",
	"7161eb92/subjects.txt":    "c0d83640ceae4e4eae780bb4796f2af2e9657d841ab86eb7dfbdaa98749595a1",
	"7161eb92/wire.txt":        "cabe4bff8c6dda692e572e28264e76c4ab563a52647f6455d1eec3d62d3c922e",

	"2793bf27/api.txtar.gz":    "538ee20ea583a521e1ec3d4b6702e8a5f0fbb5d3dd4918c7faefb6c936771de0",
	"2793bf27/commands.txt":    "0207bc15f987cb11638b69d0a19eb45c92b873edb1d1c79278cb42f998244540",
	"2793bf27/folded.jsonl.gz": "2ed13b7752ba97ea64edb77e8f1b666a717c2e19874e9454da8a2d3fa595767b",
	"2793bf27/json.txt":        "f8dfeb5264ead02f484aa8c5c030c87220f5ad6f0bd4f5d79121bdb19b075542",
	"2793bf27/keys.txt":        "0f689e44c3cfc34b2a64d4e6c2f566b607178e386bcc87ec5e991cb0bb440cff",
	"2793bf27/metrics.txt":     "92425a132abf5cbc4a56e1eed07a292da8879cac698bd52a74beb511b61b6638",
	"2793bf27/plantests.zip":   "4679a9fca5a345cb4fb77f1f3155bd9f59ff14b8a366d2110eee57e5221c8617",
	"2793bf27/quality.csv.gz":  "7e57b952bd13c0587ebda0ebc5c7f72b453a26d00c83f46e398f0d6d69e7b7c4",
	"2793bf27/routes.txt":      "ccca1881b281f30de964e81a690f7fa533cee4f3e365e6ff6ae209d6cd6e85ff",
	"2793bf27/store.backup":    "fb0d449a0e38f509a8913421b97b72c80cc029c6d0960dd04e52fd9e8d7a4eb2",
	"2793bf27/store.zip":       "a11f168af06c3bac7b60272d3fb65e57bd22f6e24a5729d2057590fd55efca0f",
	"2793bf27/stored.txt":      "599745ce4dd62df7aae9a55bbf2c38e3bf025485d40d3c6e177cf2f811f8a221",
	"2793bf27/wire.txt":        "8e9edcacd0e15cf002fc91559ac83b7562d5bb72274da9d1368610277631102a",

	"78288b18/api.txtar.gz":    "bdc4d2dad5d4094d503cafaeb5fd35359d1dc504df990a9ae201d8336e85e3e0",
	"78288b18/commands.txt":    "f9d328d02ffaaf3a6d639db7c2b3bff39abd3a3e3bd5acae2c34f75ddd17d559",
	"78288b18/folded.jsonl.gz": "f8e368916402d72b91a5bc9ab3a61061ab68f6a534363e64e85ccf1b12b6c899",
	"78288b18/json.txt":        "b2b8d9d3c20cf05bd41323e20ea9622481e3272ff42d6d9ec953bd05046be0a4",
	"78288b18/keys.txt":        "341a57977b807ebf16c075b1d3df49bcfe31f87ac5b4ba18f4d62ecb4ff2db39",
	"78288b18/metrics.txt":     "9b4f1d7db01c07bbfddff35d9d14afebd73e87744dfc0596419264882e1c5be8",
	"78288b18/plantests.zip":   "d9ebd29dbdd0d61a906861101eec877f5bce2373da9bc3c6e54bdd6ea27145f8",
	"78288b18/quality.csv.gz":  "948f9abafac4550ac2c9d87b8fe4339f00d272cde8019ade435a5b5a5ac67925",
	"78288b18/routes.txt":      "f7f173583bbc7e5e0ae3cd47919109ffbf06bcaffb470c38c5724eb98224c19e",
	"78288b18/store.backup":    "4ebe7b7377552dee9ca6bc45397ed492a8dd77afe9b5d3802d9515e7989ee3ce",
	"78288b18/store.zip":       "51093105709c3e179a0f3153d50d91b82246a493b7ed6872d63ae57fed2812c0",
	"78288b18/stored.txt":      "3fa413bcd7d9c18d51e07c0d95237231916e30cc4ede86e658ee2116e6a03a32",
	"78288b18/wire.txt":        "ed042e5f07ef77437aabde6bfeedd916ca7ca48861398fe06b8fa5c5bb87ddf5",

	"78c15f63/api.txtar.gz":    "6066c33e9d2150a58a6baf96d33d71e8c4d7095fecf89f514ccfebda2e968502",
	"78c15f63/commands.txt":    "51f49728bd81c731d08d4a7e851400b4937e35d6a3f47325b1ee1b569efa320a",
	"78c15f63/folded.jsonl.gz": "5b74dff114c19e3036022aafa2b5a3c5c1d4bc1119b273f5a8341442cb17d2ec",
	"78c15f63/json.txt":        "6dc735de5970bba6a4c611fb2a50bea6e56a3283fcfa099c0de68fdad9a14885",
	"78c15f63/keys.txt":        "44ed006470256ec84c100cc1b6b1035ac9cf7c490c4b2af7e5c9b7d668ca75ed",
	"78c15f63/plantests.zip":   "783ded993cd9990aa43bcef2cb3a484118b35c9adc39d5c1b013be939926f405",
	"78c15f63/quality.csv.gz":  "d6675854d440439ffd36b14f8f6859353c23411a0954c06149e3498b70836453",
	"78c15f63/store.backup":    "9c0050ea23184b71ff129bc9a680387336951d0bbfd264d7cc9ba350f26b46b2",
	"78c15f63/store.zip":       "d3ed0c98c9ea52e9f937c48671c88609a4c09853317b4b60f03e8a3735813a30",
	"78c15f63/stored.txt":      "1f7bb3312e7ec85233594c952cbedd8a808a39c8e54710fa9cb640ee0e2e2375",

	"949e6433/api.txtar.gz":    "b8103382404f72dde40717bed4bb6ce1e8ce8da3c9e0ed98952756590e032c5c",
	"949e6433/commands.txt":    "4f5860d01ee51e20f205bb3d44968b273a246fb7dd6132b5d4d95598b9ca4308",
	"949e6433/folded.jsonl.gz": "2a7fb3dc16904c28ceab157728f6298b4f335586f39efe53bf3b5533ab467adf",
	"949e6433/json.txt":        "feac0776fa18362ff9d4371d7d89c0b35863d30d6faee9096f48034ae617bfd2",
	"949e6433/keys.txt":        "f99cb93e1a5d4a4a1bcdc9245affc3866807bef7632e3018ad0e36cbd809edcf",
	"949e6433/metrics.txt":     "9f2806ecdfe09c2a8c2070a84f1fe83b259c0c96dc86445c8ab8ba2aaf063e63",
	"949e6433/plantests.zip":   "4dd6a838b0059d80eee3987d7e541d295ab90f6f495686d9da68c8d52ffaf66b",
	"949e6433/quality.csv.gz":  "83205ba3240be2468dcade834cfdb1b066f376e43cb93bb2684c9432816253ed",
	"949e6433/store.backup":    "7fa65e5096f307b3b557bb2ad95e956f65f26cd6b41b110bf889a573661cd3ae",
	"949e6433/store.zip":       "e6c4655ae3d2e46c325203b5ef2fb916ca93dee01d7c23991e5d548dc3e2c83f",
	"949e6433/stored.txt":      "731f156af3a7f3bf46a99f5ec83f05f738b5a0a2802b98463150db6fb9880623",
	"949e6433/wire.txt":        "489a47bedd8008f5e51534d9d31ed72d91062855afe20879f6f59b948133caea",

	"9c79de88/api.txtar.gz":    "d950d6dabeb035ea09fc893801355fc234f444d21420f8329b220af2c22f10cb",
	"9c79de88/commands.txt":    "fa72f784a1cc435695f0a6b0242b0c43fd0cfa5f9d79f5134cef16013d0628f4",
	"9c79de88/folded.jsonl.gz": "ca45ca1a015ddc084c4f32394c8a3df5b6a847bb9454dc37d259b6bd5c574159",
	"9c79de88/json.txt":        "7959853886740e64bbbdcce2be310611bd4e1b5b36d436d8d5f5fc7717e4ea07",
	"9c79de88/keys.txt":        "053d02dea0f9bb3876d83a821a303fdefe7d49de5c8f478bb6becf053dd59a57",
	"9c79de88/metrics.txt":     "4897510a08bbab763d9d3913358377dd12bf0023bebeb5298180c08edd012d97",
	"9c79de88/plantests.zip":   "ba234cefc48b9142f40c73b0ea3fa718e85013ff1da35119b1990ea413c88b3f",
	"9c79de88/quality.csv.gz":  "c22c15f51c85079a4d39fcf4002f773fe88c1bb16b637a7137a961262e67349a",
	"9c79de88/routes.txt":      "4e16dd07f36e92c4d32d5391b558ea5d57cff112e5308e0ca57aa41fc503aa72",
	"9c79de88/store.backup":    "2a7ea4a95018f138937f7aa225bafda502768fc2ba6f5f37ff12d05bfb62c4d4",
	"9c79de88/store.zip":       "44c2f8f927c1399bf19e6b4a64a666c120a2689777c807de061c9c4eaf58f295",
	"9c79de88/stored.txt":      "fa35c30b909650c28e9b0807fc11932f9535befb7114ad57137ba55ecbfb755c",
	"9c79de88/subjects.txt":    "7191e988296660d6f6ba2d863ee1913651176830b97beb7f29d1db100da974c5",
	"9c79de88/wire.txt":        "17180d6f44cb4b66bb3f3c4bd36cd5598eaae5d9d5e431b0050de401f8c4f48e",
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

// readReleasedList joins the lists of all releases. Each has only what its release added.
func readReleasedList(t *testing.T, list string) (lines []string) {
	t.Helper()
	for name := range releasedSums {
		if path.Base(name) == list {
			lines = append(lines, readReleasedLines(t, name)...)
		}
	}
	if len(lines) == 0 {
		t.Fatalf("no release has %s", list)
	}
	return lines
}
