package outbound

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

const redactedMark = "[redacted]"

// Secret is a value that always prints as "[redacted]". Only Reveal returns it.
type Secret struct {
	value *string // a pointer, because package fmt ignores the String methods of private fields
}

// NewSecret returns the value as a Secret.
func NewSecret(value string) Secret { return Secret{value: &value} }

// Reveal returns the value.
func (s Secret) Reveal() string {
	if s.value == nil {
		return ""
	}
	return *s.value
}

// IsZero says whether the value is empty.
func (s Secret) IsZero() bool { return s.Reveal() == "" }

// String hides the value.
func (s Secret) String() string {
	if s.IsZero() {
		return ""
	}
	return redactedMark
}

// GoString hides the value from %#v.
func (s Secret) GoString() string { return fmt.Sprintf("outbound.Secret(%q)", s.String()) }

// MarshalText hides the value from JSON and the like.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// LogValue hides the value from slog.
func (s Secret) LogValue() slog.Value { return slog.StringValue(s.String()) }

// CheckSecretFileAndEnvOptions checks the options KEY_file and KEY_env: at most one may be set, or exactly one if the
// secret is required.
func CheckSecretFileAndEnvOptions(key, file, env string, required bool) error {
	switch {
	case file != "" && env != "":
		return &rules.ConfigKeyError{
			Key: key + "_env", Err: fmt.Errorf("%s_file is set as well", key), Hint: "keep one of the two",
		}
	case required && file == "" && env == "":
		return &rules.ConfigKeyError{
			Key: key + "_file", Err: errors.New("missing"), Hint: fmt.Sprintf("set %s_file or %s_env", key, key),
		}
	}
	return nil
}

// ReadSecret reads the secret of the options KEY_file and KEY_env, without surrounding white space. If
// neither is set, it returns the zero Secret. An empty secret is an error.
func ReadSecret(key, file, env string) (Secret, error) {
	var value string
	switch {
	case file != "":
		content, err := userfile.ReadText(file, userfile.MaxSecret)
		if err != nil {
			return Secret{}, fmt.Errorf("%s_file: %w", key, err)
		}
		value = string(content)
	case env != "":
		value = string(userfile.Decode([]byte(os.Getenv(env)))) // it may have been filled from a file
	default:
		return Secret{}, nil
	}
	value = strings.TrimSpace(value)
	if value == "" {
		return Secret{}, fmt.Errorf("%s: %s is empty or not set", key, file+env)
	}
	return NewSecret(value), nil
}
