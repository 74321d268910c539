package userfile

import (
	"github.com/BurntSushi/toml"
)

// DecodeTOML reads the keys that the struct has, and ignores all others.
func DecodeTOML[T any](path string, into *T) error {
	text, err := ReadText(path, MaxTOML)
	if err != nil {
		return err
	}
	return toml.Unmarshal(text, into)
}
