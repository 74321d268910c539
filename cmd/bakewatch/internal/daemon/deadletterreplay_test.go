package daemon

import (
	"strings"
	"testing"
	"time"
)

func TestHTTPDeadLetterIsReplayedWithItsOwnRightsAndTime(t *testing.T) {
	mended := strings.ReplaceAll(testSourcesTOML, "'body.app'", "'query.app'") + testTrustTOML
	h := startHTTPEventTest(t, strings.ReplaceAll(mended, "'body.tag'", "'body.typo'"))
	older := h.postWithToken(400, "?app=shop", `{"tag": "1"}`).DeadLetter
	newer := h.postWithToken(400, "?app=shop", `{"tag": "2"}`).DeadLetter
	foreign := h.postWithToken(400, "?app=bank", `{"tag": "1"}`).DeadLetter
	revoked := h.postWithToken(400, "?app=cart", `{"tag": "1"}`).DeadLetter
	stranger := h.post(401, "/events/token?app=shop", `{"tag": "3"}`).DeadLetter
	letter := h.readDeadLetter(older)
	copied, _ := h.natsConn.StoreHTTPDeadLetter(t.Context(), letter)
	letter.Headers.Set("Url-Query", "app=cart")
	forged, _ := h.natsConn.StoreHTTPDeadLetter(t.Context(), letter)

	h.expectReplay(newer, "body.typo")
	h.reload(mended)
	h.expectReplay(newer, "Accepted shop 2 in production")
	h.expectLive("shop", "2")
	h.expectReplay(newer, "no such dead letter")
	h.expectReplay(older, "outdated")
	h.expectReplay(copied, "outdated")
	h.expectReplay(foreign, "may not announce bank")
	h.expectReplay(stranger, "anyone could have sent")
	h.expectReplay(forged, "wasn't sent with the current secret")

	writeTestFiles(t, h.folder, map[string]string{"secret": "another"})
	h.reload(mended)
	h.expectReplay(revoked, "wasn't sent with the current secret")
	h.postWithToken(401, "?app=cart", `{"tag": "1"}`)
}

func TestNATSDeadLetterIsReplayedWithItsOwnRightsAndTime(t *testing.T) {
	h, ci := startHTTPEventTest(t, testSourcesTOML+testTrustTOML), newTestSigningKey(t)
	for _, id := range []string{"1", "2"} {
		publishTestEvent(t, h.Daemon, signTestMessage(t, ci, newUnsignedTestEventMessage(t, id, "checkout", "production"), time.Now()))
	}
	publishTestEvent(t, h.Daemon, newUnsignedTestEventMessage(t, "3", "checkout", "production"))
	h.expectLive("checkout", "")
	h.reload(testTrustTOML + newTestEventSignerTOML(ci))
	h.expectReplay(2, "Accepted checkout 1.2")
	h.expectLive("checkout", "1.2")
	h.expectReplay(1, "outdated")
	h.expectReplay(3, "not signed")
}
