package dashboard

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/version"
)

func TestPagesNameTheBuildButMessagesDoNot(t *testing.T) {
	build := "Bakewatch " + version.Current().Describe()
	newFixture().expectTextsInOrder(t, "/", build)

	message := httptest.NewRecorder()
	WriteMessage(message, httptest.NewRequest(http.MethodGet, "/", nil), http.StatusUnauthorized, Message{Title: "Log in"})
	if strings.Contains(message.Body.String(), build) {
		t.Error("people see the build before they log in")
	}
}
