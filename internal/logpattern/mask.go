package logpattern

import (
	"cmp"
	"regexp"
	"strings"
	"unicode"

	"github.com/bakewatch/bakewatch/internal/printable"
)

// Wildcard stands for a value in a pattern.
const Wildcard = "<*>"

const (
	maxMessageBytes = 2000 // masking shortens a message, so more is read than is shown
	maxPatternRunes = 200  // fits into a page
	maxWordLetters  = 40   // Java's class names come close
)

const (
	secretNames = `(?:pass(?:word|wd|phrase)?|pwd|secret|token|key|authorization|credentials?|cookie|session|signature)`
	quotedText  = `"(?:[^"\\]|\\.)*(?:"|$)|'[^']*(?:'|$)|“[^”]*(?:”|$)|«[^»]*(?:»|$)`
)

// valueRules find values by what stands around them. Each keeps its first group, and the one named end.
var valueRules = []*regexp.Regexp{
	regexp.MustCompile(`(^|\s)-----BEGIN .*`),
	regexp.MustCompile(`()\b[a-zA-Z][\w+.-]*://[^\s"']*`),
	regexp.MustCompile(`()[^\s"'(\[<=]*@[^\s"')\]>,;]+`),
	regexp.MustCompile(`(?i)(\b(?:bearer|basic) )\S+`),
	regexp.MustCompile(`(?i)(` + secretNames + `["']?(?:\s*:|\s+is\b|\s+was\b)\s*)(?:` + quotedText + `|.+)`),
	regexp.MustCompile(`(\b(?:[A-Z]\w*|x)(?:-[A-Za-z]+)+: ).+`),                                    // a header
	regexp.MustCompile(`((?:^|[\s(])(?:[A-Z]:\\|~?/)[\w.-]+[/\\])(?:[^\s:]|:\S| [^\s/\\]+[/\\])+`), // a path, after its first folder
	regexp.MustCompile(`(\[)[^\[\]=]*\p{Ll}[^\[\]=]*(?P<end>\]|$)`),                                // but no code such as [ERR_TIMEOUT]
	regexp.MustCompile(`()\{.*(?:\}|$)`),
	regexp.MustCompile(`(row contains ).*`),
}

var (
	// A quote begins after a word's end, so that "can't" begins none.
	quotation = regexp.MustCompile(`(^|[^\pL\pN])(` + quotedText + `)`)
	// namesCode is what precedes a name from a program or a schema, and not from a user.
	namesCode  = regexp.MustCompile(`(?i)\b(?:column|relation|table|constraint|index|field|attribute|property|reading|method|function|class|module|named|NameError: name|variable|argument|type|invoke|because|KeyError:) ?$`)
	identifier = regexp.MustCompile(`^.[A-Za-z_$][\w$.]*(?:\(\))?.$`)
	token      = regexp.MustCompile(`[\pL\pN_]+(?:[.+~-]+[\pL\pN_]+)*`)
	// knownTerm has digits, but is no value.
	knownTerm   = regexp.MustCompile(`(?i)^(?:utf-?8|x509|s3|ec2|k8s|http2|oauth2|ipv[46]|base64|sha256|u?int(?:8|16|32|64)|float(?:32|64)|(?:psycopg2|sqlite3|urllib3|boto3)(?:\.[a-z]+)*)$`)
	hexadecimal = regexp.MustCompile(`^(?:[a-f-]{8,}|[A-F-]{8,})$`)
	wildcardRun = regexp.MustCompile(`<\*>(?:[\s:/,.=+_-]*<\*>)+=*`)
)

// Mask returns one printable line in which only words remain. It can't tell a name or a password from other words,
// unless quotes or a key mark it.
func Mask(message string) string {
	text := stripEscapes(message[:min(len(message), maxMessageBytes)])
	text = strings.Join(strings.Fields(printable.Line(text)), " ")
	text = strings.ReplaceAll(text, "`", "'") // patterns are shown between backticks
	for _, rule := range valueRules {
		text = rule.ReplaceAllString(text, "${1}"+Wildcard+"${end}")
	}
	text = token.ReplaceAllStringFunc(maskQuotations(maskAssignments(text)), maskToken)
	text = wildcardRun.ReplaceAllString(text, Wildcard)
	if runes := []rune(text); len(runes) > maxPatternRunes {
		return string(runes[:maxPatternRunes-1]) + "…"
	}
	return text
}

var (
	assignment = regexp.MustCompile(`=>?\s*`)
	// enclosedValue has its own end. Any other ends before endOfValue: the next key, its bracket, or the error's cause.
	enclosedValue = regexp.MustCompile(`^(?:` + quotedText + `|\([^)]*\)?|\[[^\]]*\]?)`)
	endOfValue    = regexp.MustCompile(`[\s,;&]+[\w.-]+ ?=|[)\]]+(?:[\s,;:.]|$)|: |$`)
)

// maskAssignments masks the whole value of each key=value, however many words it has.
func maskAssignments(text string) string {
	var masked strings.Builder
	for at := assignment.FindStringIndex(text); at != nil; at = assignment.FindStringIndex(text) {
		masked.WriteString(text[:at[1]] + Wildcard)
		text = text[at[1]:]
		text = text[cmp.Or(len(enclosedValue.FindString(text)), endOfValue.FindStringIndex(text)[0]):]
	}
	return masked.String() + text
}

func maskQuotations(text string) string {
	var masked strings.Builder
	end := 0
	for _, at := range quotation.FindAllStringSubmatchIndex(text, -1) {
		before, quoted := text[end:at[4]], text[at[4]:at[5]]
		end = at[5]
		isCode := namesCode.MatchString(before) || strings.HasPrefix(text[end:], " object ")
		if !isCode || !identifier.MatchString(quoted) {
			quoted = Wildcard
		}
		masked.WriteString(before + quoted)
	}
	return masked.String() + text[end:]
}

func maskToken(text string) string {
	if knownTerm.MatchString(text) {
		return text
	}
	if strings.ContainsFunc(text, unicode.IsNumber) || hexadecimal.MatchString(text) {
		return Wildcard
	}
	for _, word := range letters.FindAllString(text, -1) {
		if looksRandom(word) {
			return Wildcard
		}
	}
	return text
}

// looksRandom finds keys without a digit. Names in camel case have a capital in every fifth letter or so, and
// random letters in every other.
func looksRandom(word string) bool {
	const minLetters = 12
	humps := 0
	for i := 1; i < len(word); i++ {
		if unicode.IsLower(rune(word[i-1])) != unicode.IsLower(rune(word[i])) {
			humps++
		}
	}
	isOneCase := humps == 0 && len(word) >= maxWordLetters/2
	return len(word) > maxWordLetters || isOneCase || len(word) >= minLetters && humps*5 > len(word)*2
}
