package configs

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

func checkSourceRights(t strict.Table, s *eventsource.Source) {
	for _, key := range []string{"may", "old_secret_file", "old_secret_env"} {
		if t.HasKey(key) && !s.HasSecret() {
			t.AddError(key, key+" needs a secret, token or password", "add token_file")
		}
	}
	switch {
	case s.OldSecretFile != "" && s.OldSecretEnv != "":
		t.AddError("old_secret_env", "only one of old_secret_file and old_secret_env is allowed", "remove one of them")
	case !t.HasKey("may") || !s.HasSecret():
	case len(s.Rights) == 0:
		t.AddError("may", "may needs at least one right", `choose from "read", "announce" and "evidence"`)
	case s.Subject != "":
		t.AddError("may", "may only limits HTTP, but this source has a subject", "give the subject its own source")
	case s.May(eventsource.RightRead) && s.TokenFile+s.TokenEnv == "":
		t.AddError("may", `may: "read" needs a token`, "use token_file or token_env")
	}
}

// warnOfOpenNATS names what strangers can do. A key that is set to false says that the operator knows.
func (d *DaemonConfig) warnOfOpenNATS(root strict.Table) {
	n := d.NATS
	isAnonymous := slices.ContainsFunc(strings.Split(n.ExternalServerURLs, ","), isPublicURL) &&
		n.CredsFile+n.NKeyFile+n.User+n.TLS.CertFile == "" && !strings.Contains(n.ExternalServerURLs, "@")
	if d.acceptsUnsignedOnlyByDefault() || isAnonymous && !d.SignatureRequirements.RequiresSignatures() {
		root.Subtable("nats").WithSectionName("nats").AddWarning("url", "anyone who can publish on this external NATS can vote under any name",
			"set required = true in [trust]; or give each user its own credentials and subjects, and set it to false")
	}
}

func isPublicURL(text string) bool {
	u, err := url.Parse(strings.TrimSpace(text))
	return err == nil && u.Host != "" && isReachableFromOtherMachines(net.JoinHostPort(u.Hostname(), "0"))
}
