package dashboard

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestOnlyAPlanThatNamesGroupsOffersAnEarlyPass(t *testing.T) {
	t.Parallel()
	f := newFixture()
	plain, allowing := f.addService("cart"), f.addService("shop", func(p *rules.Plan) { p.EarlyPassGroups = []string{"oncall"} })
	if strings.Contains(plain.fetchHTML(plain.watchPath(), "ben"), "/pass") {
		t.Error("a plan without pass_by offers it")
	}
	path := allowing.watchPath()
	allowing.expectTextsInOrder(t, path, "Pass it early")
	allowing.expectTextsInOrder(t, path+"/pass", "Pass shop 2.4.0 before its bake is over?", "someone in oncall", "as ben")
	allowing.breach()
	allowing.expectTextsInOrder(t, path+"/pass", "can’t be passed early now")
}
