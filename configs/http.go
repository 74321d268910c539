package configs

import (
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
)

func (d *DaemonConfig) checkHTTPSectionAndLoadOIDC(t strict.Table, c ComponentCatalog) {
	checkListenAddress(t, d.HTTP.ListenAddress)
	d.HTTP.checkHostsAndProxies(t)
	d.checkProfilingAddress(t)
	if t.HasKey("external_url") {
		parsed, err := url.Parse(d.HTTP.ExternalURL)
		if err != nil || parsed.Scheme != "https" && parsed.Scheme != "http" || parsed.Host == "" || parsed.User != nil || parsed.RawQuery != "" || parsed.Fragment != "" {
			t.AddError("external_url", fmt.Sprintf("external_url: %q is not a server's address", strict.ShortenText(d.HTTP.ExternalURL)), `write it like "https://bakewatch.example.com"`)
		}
	}
	if t.HasKey("oidc") {
		d.loadOIDCSection(t, c)
	}
	d.checkBelieveLocal(t, c)
}

func (d *DaemonConfig) checkProfilingAddress(t strict.Table) {
	const key, hint = "pprof_listen", `write it like "127.0.0.1:6060", and reach it with ssh -L or kubectl port-forward`
	address := d.HTTP.ProfilingAddress
	if address == "" {
		return
	}
	_, port, _ := net.SplitHostPort(address)
	_, mainPort, _ := net.SplitHostPort(d.HTTP.ListenAddress)
	number, err := strconv.ParseUint(port, 10, 16)
	switch {
	case err != nil:
		t.AddError(key, fmt.Sprintf("%s must be an address with a port, not %q", key, strict.ShortenText(address)), hint)
	case isReachableFromOtherMachines(address):
		t.AddError(key, fmt.Sprintf("%s must be a loopback address, not %q, because profiles are served without TLS", key, strict.ShortenText(address)), hint)
	case number != 0 && port == mainPort:
		t.AddError(key, key+" needs a port of its own, not that of listen", hint)
	}
}

func (d *DaemonConfig) loadOIDCSection(t strict.Table, c ComponentCatalog) {
	if c.NewOIDCOptions == nil {
		t.AddError("oidc", `unknown key "oidc"`, "remove it")
		return
	}
	d.OIDCOptions = c.NewOIDCOptions()
	own := t.Subtable("oidc").WithSectionName("http.oidc")
	own.Decode(d.OIDCOptions)
	own.AddJoinedErrors(d.OIDCOptions.Check())
	const hint = `use an address like "https://bakewatch.example.com", and register it with /callback as redirect URL at the provider`
	switch parsed, err := url.Parse(d.HTTP.ExternalURL); {
	case d.HTTP.ExternalURL == "":
		own.AddError("", "external_url is required in [http], so that the provider can redirect people back", hint)
	case err == nil && parsed.Scheme == "http" && parsed.Hostname() != "localhost" && !net.ParseIP(parsed.Hostname()).IsLoopback():
		t.AddError("external_url", "external_url must be https, because logins need encryption", hint)
	}
}

// checkOIDCLogins checks that the oidc of each person fits the claim in [http.oidc].
func (d *DaemonConfig) checkOIDCLogins(persons map[string]strict.Table) {
	claim, _ := d.OIDCOptions.(interface{ UsesEmailClaim() bool })
	for name, t := range persons {
		login := d.People[name].OIDCSubject
		switch {
		case login == "":
			continue
		case d.OIDCOptions == nil:
			t.AddWarning("oidc", "oidc has no effect without [http.oidc]", "add that, or remove oidc")
		case claim != nil && claim.UsesEmailClaim() && (!strings.Contains(login, "@") || login != strings.ToLower(login)):
			t.AddError("oidc", fmt.Sprintf("oidc must be an email address in lower case, not %q, because [http.oidc] has claim = \"email\"", strict.ShortenText(login)), "")
		case claim != nil && !claim.UsesEmailClaim() && strings.Contains(login, "@"):
			t.AddWarning("oidc", "oidc looks like an email address, but [http.oidc] has claim = \"sub\"", `use the sub of their tokens, or set claim = "email"`)
		}
	}
}

// checkChannelsWithSignedLinks checks the channels with signed links. Everyone who reads such a message
// can answer as that person.
func (d *DaemonConfig) checkChannelsWithSignedLinks(channels map[string]strict.Table) {
	for name, t := range channels {
		one, ok := d.Channels[name].CommonChannelOptions.(interface{ OnlyRecipient() string })
		if !ok || one.OnlyRecipient() == "" {
			continue
		}
		switch person, known := d.People[one.OnlyRecipient()]; {
		case d.Channels[name].Kind.Name == LogChannelName:
			t.AddError("person", "person is not allowed here, because everyone who reads the log could answer for them", "remove it")
		case !known || !person.MayUseSignedLinks:
			t.AddError("person", fmt.Sprintf("person: there is no [person.%s] with link = true", strict.ShortenText(one.OnlyRecipient())), "add it, or remove person")
		case d.HTTP.ExternalURL == "":
			t.AddError("person", "person needs external_url in [http] for its links", `set it like "https://bakewatch.example.com"`)
		}
	}
}
