package prometheus

import (
	"cmp"
	"net/http"

	"github.com/prometheus/common/config"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

// newHTTPClient turns files into references, so that userfile reads them. They are still read for each request.
func newHTTPClient(c config.HTTPClientConfig, name string) (*http.Client, error) {
	referToTLSFiles(&c.TLSConfig)
	if c.BasicAuth != nil {
		c.BasicAuth = new(*c.BasicAuth)
		referToFile(&c.BasicAuth.PasswordFile, &c.BasicAuth.PasswordRef)
	}
	if c.Authorization != nil {
		c.Authorization = new(*c.Authorization)
		referToFile(&c.Authorization.CredentialsFile, &c.Authorization.CredentialsRef)
	}
	if c.OAuth2 != nil {
		c.OAuth2 = new(*c.OAuth2)
		referToFile(&c.OAuth2.ClientSecretFile, &c.OAuth2.ClientSecretRef)
		referToTLSFiles(&c.OAuth2.TLSConfig)
	}
	for _, header := range cmp.Or(c.HTTPHeaders, &config.Headers{}).Headers {
		for _, file := range header.Files { // headers have no references
			if err := userfile.CheckPlain(file, userfile.MaxSecret); err != nil {
				return nil, err
			}
		}
	}
	return config.NewClientFromConfig(c, name, config.WithUserAgent("bakewatch"), config.WithSecretManager(userfile.Secrets{}))
}

func referToTLSFiles(c *config.TLSConfig) {
	referToFile(&c.CAFile, &c.CARef)
	referToFile(&c.CertFile, &c.CertRef)
	referToFile(&c.KeyFile, &c.KeyRef)
}

func referToFile(file, ref *string) { *file, *ref = "", *file }
