package shop_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
)

func postRollback(t *testing.T, s *shop.Shop, body string) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.RollbackAPIURL()+"/rollback", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, strings.TrimSpace(string(reply))
}

func TestRollbackAPI(t *testing.T) {
	s := openShop(t, shop.Config{InstanceCount: 2})
	deployVersion(t, s, "1", shop.BehaviorGood)
	deployVersion(t, s, "2", shop.BehaviorErrors)
	const body = `{"key": "k1", "service": "shop", "environment": "demo", "from": "2", "to": "1", "watch": "7", "reason": "errors"}`

	if status, reply := postRollback(t, s, body); status != http.StatusOK || reply != `{"state":"done","live":"1"}` {
		t.Fatalf("got %d %s", status, reply)
	}
	findMetric(t, scrapeMetrics(t, s.InstanceAddresses()[1]), "shop_build_info", "version", "1")

	t.Run("the live version is returned", func(t *testing.T) {
		if _, reply, err := sendGET(t, s.RollbackAPIURL()+"/live"); err != nil || strings.TrimSpace(reply) != `{"version":"1"}` {
			t.Errorf("got %s, %v", reply, err)
		}
	})
	t.Run("a repeated request after another deployment changes nothing", func(t *testing.T) {
		deployVersion(t, s, "3", shop.BehaviorGood)
		if _, reply := postRollback(t, s, body); reply != `{"state":"done","live":"3"}` || s.LiveVersion() != "3" {
			t.Errorf("got %s, live %q", reply, s.LiveVersion())
		}
	})
	t.Run("an unknown version is refused", func(t *testing.T) {
		_, reply := postRollback(t, s, `{"key": "k2", "service": "shop", "to": "9"}`)
		if !strings.HasPrefix(reply, `{"state":"failed","live":"3","reason":`) || s.LiveVersion() != "3" {
			t.Errorf("got %s, live %q", reply, s.LiveVersion())
		}
	})
	t.Run("a request for another service is refused", func(t *testing.T) {
		if status, _ := postRollback(t, s, `{"key": "k3", "service": "cart", "to": "1"}`); status != http.StatusNotFound || s.LiveVersion() != "3" {
			t.Errorf("got %d, live %q", status, s.LiveVersion())
		}
	})
	t.Run("an invalid request is refused", func(t *testing.T) {
		if status, _ := postRollback(t, s, `to 1`); status != http.StatusBadRequest {
			t.Errorf("got %d", status)
		}
	})
}
