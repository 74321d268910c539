package rollouts

import "testing"

func TestOnlyAnnotationsThatResembleOursAreUnknown(t *testing.T) {
	const fine, unknown = "means something, or is another tool's", ""
	for key, want := range map[string]string{
		"bakewatch.dev/reversible": fine, "bakewatch.dev/plan": fine, "bakewatch.dev/rollback-key": fine,
		"kubewatch.io/watch": fine, "checksum/bakewatch": fine, "bakewatch.example.com/ticket": fine, "meta.helm.sh/release-name": fine, "watch": fine,
		"bakewatch.dev/reversable": "bakewatch.dev/reversible", "bakewatch.dev/Reversible": "bakewatch.dev/reversible", "bakewatch.dev/irreversible": "bakewatch.dev/reversible",
		"bakewatch.io/watch": "bakewatch.dev/watch", "bakwatch.dev/plan": "bakewatch.dev/plan", "bakewatch/plan": "bakewatch.dev/plan", "bakewatch.dev.reversible": "bakewatch.dev/reversible",
		"bakewatch.dev/decide": unknown,
	} {
		meant, resembles := resembleOwnAnnotation(key)
		if !resembles {
			meant = fine
		}
		if meant != want {
			t.Errorf("%s: got %q, want %q", key, meant, want)
		}
	}
}
