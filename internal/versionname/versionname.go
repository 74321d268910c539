// Package versionname says how two names relate: as the same deployment, or only as the same code.
// 1.0+config.a and v1.0+config.a are one deployment. 1.0 and 1.0+config.b are others, of the same code.
// Compare names with these functions, and never after cutting the settings off yourself.
package versionname

import "github.com/bakewatch/bakewatch/rules"

// Code returns the name without its settings, as a version label or an image has it.
func Code(name string) string {
	code, _ := rules.SplitConfiguration(name)
	return code
}

// HasSettings reports whether the name is that of a change of settings.
func HasSettings(name string) bool { return Code(name) != name }

// IsSameDeployment allows only for spelling. Its released name is rules.IsSameVersion.
func IsSameDeployment(a, b string) bool { return rules.IsSameVersion(a, b) }

// IsSameCode allows for spelling and settings.
func IsSameCode(a, b string) bool {
	return IsSameDeployment(a, b) || IsSameDeployment(Code(a), Code(b))
}

// MayMean is for a name from a source that needn't know settings, such as a label or a script. If it has any, they must match.
func MayMean(name, deployment string) bool {
	return IsSameDeployment(name, deployment) || IsSameDeployment(name, Code(deployment))
}

// RulesOut reports whether such a name proves that it is another deployment. A digest alone says nothing about a tag.
func RulesOut(name, deployment string) bool {
	isBareDigest := rules.ParseVersionName(Code(name)).Tag == ""
	if isBareDigest && rules.ParseVersionName(Code(deployment)).Digest == "" {
		return false
	}
	return !MayMean(name, deployment)
}
