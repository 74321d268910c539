package strict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// DidYouMeanHint returns `did you mean "x"?` if a known word is similar to the wrong one.
// Otherwise it lists the known words, unless they are too many.
func DidYouMeanHint(wrong string, known []string) string {
	if hint := similarWordHint(wrong, known); hint != "" || len(known) == 0 || len(known) > 12 {
		return hint
	}
	return "use " + QuoteAndJoinWords(known)
}

func similarWordHint(wrong string, known []string) string {
	if word := userfile.FindSimilarWord(wrong, known); word != "" {
		return fmt.Sprintf("did you mean %q?", word)
	}
	return ""
}

// QuoteAndJoinWords quotes and lists words: "a", "b" or "c".
func QuoteAndJoinWords(words []string) string {
	quoted := make([]string, 0, len(words))
	for _, word := range words {
		if word != "" {
			quoted = append(quoted, fmt.Sprintf("%q", word))
		}
	}
	return rules.JoinOr(quoted)
}

// secretKeySuffixes are endings of keys that hold secrets.
var secretKeySuffixes = []string{
	"password", "passwd", "passphrase", "secret", "token", "apikey", "api_key", "access_key", "private_key",
	"credentials", "authorization", "cookie", "routing_key", "signing_key", "secret_key",
}

// IsSecretKey reports whether the key's value is probably a secret.
func IsSecretKey(key string) bool {
	key = strings.ReplaceAll(strings.ToLower(key), "-", "_")
	return slices.ContainsFunc(secretKeySuffixes, func(word string) bool {
		return key == word || strings.HasSuffix(key, "_"+word)
	})
}
