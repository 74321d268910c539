package configs

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

const jsonSchemaVersionURL = "https://json-schema.org/draft/2020-12/schema"

// PlanJSONSchema returns the JSON Schema of a plan.
func PlanJSONSchema(c ComponentCatalog) ([]byte, error) {
	plan := strict.GenerateSchema(&planFileContent{DefaultablePlanSettings: planSettingsDefaults()})
	addPlanSectionSchemas(plan, c)
	// A rule can take its kind from a template or a default rule.
	rule := schemaProperties(plan)["rule"].(strict.JSONSchemaMap) //nolint:forcetypeassert // every property is one
	rule["items"] = strict.JSONSchemaMap{"if": schemaWithRequiredKeys(strict.JSONSchemaMap{}, "kind"), "then": rule["items"], "else": schemaWithRequiredKeys(strict.JSONSchemaMap{}, "name")}
	return encodeSchema(schemaWithRequiredKeys(plan, "service", "owner"), "A rollback plan of Bakewatch")
}

// addPlanSectionSchemas completes the schema of a plan or a template.
func addPlanSectionSchemas(plan strict.JSONSchemaMap, c ComponentCatalog) {
	properties := schemaProperties(inPlan.addToSchema(plan))
	properties["rule"] = tableArraySchema(properties["rule"], oneOfKindsSchema("kind", c.RuleKinds, inRule.addToSchema(strict.GenerateSchema(&ruleTOMLSection{}))))
	properties["rollback"] = tableArraySchema(properties["rollback"], schemaWithRequiredKeys(strict.GenerateSchema(new(rollbackSpecDefaults())), "use"))
	properties["authority"] = tableArraySchema(properties["authority"], schemaWithRequiredKeys(strict.GenerateSchema(new(authorityClauseDefaults())), "decide"))
}

// DaemonConfigJSONSchema returns the JSON Schema of the daemon's file.
func DaemonConfigJSONSchema(c ComponentCatalog) ([]byte, error) {
	daemon := strict.GenerateSchema(daemonConfigDefaults(""))
	properties := schemaProperties(inConfigFile.addToSchema(daemon))
	http := schemaProperties(inHTTP.addToSchema(properties["http"].(strict.JSONSchemaMap))) //nolint:forcetypeassert // every property is one
	properties["defaults"] = inPlan.addToSchema(strict.GenerateSchema(new(planSettingsDefaults())))
	properties["prometheus"] = namedTablesSchema(properties["prometheus"], strict.GenerateSchema(new(prometheusServerConfigDefaults())))
	properties["channel"] = namedTablesSchema(properties["channel"], oneOfKindsSchema("use", c.ChannelKinds, inChannel.addToSchema(strict.GenerateSchema(c.newCommonChannelOptionsOrEmpty()))))
	properties["executor"] = namedTablesSchema(properties["executor"], oneOfKindsSchema("use", c.ExecutorKinds, nil))
	properties["schedule"] = copySchemaDescription(properties["schedule"], onCallProvidersSchema(c))
	if c.NewOIDCOptions != nil {
		http["oidc"] = copySchemaDescription(http["oidc"], strict.GenerateSchema(c.NewOIDCOptions()))
	}
	properties["preset"] = namedTablesSchema(properties["preset"], strict.GenerateSchema(&instrumentationPreset{}))
	template := strict.GenerateSchema(&templateSection{})
	addPlanSectionSchemas(template, c)
	properties["template"] = namedTablesSchema(properties["template"], template)
	properties["team"] = namedTablesSchema(properties["team"], strict.GenerateSchema(&team{}))
	properties["workloads"] = namedTablesSchema(properties["workloads"], strict.GenerateSchema(new(workloadBlockDefaults())))
	properties["logs"] = namedTablesSchema(properties["logs"], schemaWithRequiredKeys(strict.GenerateSchema(new(logSourceDefaults())), "use"))
	properties["events"] = namedTablesSchema(properties["events"], inSource.addToSchema(strict.GenerateSchema(&eventsource.Source{})))
	properties["calendar"] = namedTablesSchema(properties["calendar"], strict.GenerateSchema(new(calendarSectionDefaults())))
	policy := strict.GenerateSchema(&policyTOMLSection{})
	policy["anyOf"] = []strict.JSONSchemaMap{schemaWithRequiredKeys(strict.JSONSchemaMap{}, "most"), schemaWithRequiredKeys(strict.JSONSchemaMap{}, "ready")}
	schemaProperties(policy)["most"].(strict.JSONSchemaMap)["enum"] = append([]string{rules.PowerNone.String()}, rules.PowerNone.ValidValues()...) //nolint:forcetypeassert // every property is one
	properties["policy"] = tableArraySchema(properties["policy"], policy)
	properties["reserve"] = tableArraySchema(properties["reserve"], strict.GenerateSchema(&reservation{}))
	properties["assign"] = tableArraySchema(properties["assign"], strict.GenerateSchema(&tierAndLabelAssignment{}))
	daemon["if"], daemon["else"] = schemaWithRequiredKeys(strict.JSONSchemaMap{}, "workloads"), schemaWithRequiredKeys(strict.JSONSchemaMap{}, "plans")
	return encodeSchema(daemon, "The config file of Bakewatch")
}

// oneOfKindsSchema returns the schema of a table whose other keys depend on the value of key.
func oneOfKindsSchema(key string, kinds []rules.ComponentKind, common strict.JSONSchemaMap) strict.JSONSchemaMap {
	choices := make([]strict.JSONSchemaMap, 0, len(kinds))
	for _, kind := range kinds {
		for _, name := range slices.Compact([]string{phrase.Kind(kind.Name), kind.Name}) {
			own := strict.GenerateSchema(kind.NewDefaultOptions())
			if common != nil {
				own = strict.MergeSchemas(common, own)
			}
			schemaProperties(own)[key] = strict.JSONSchemaMap{"const": name}
			choices = append(choices, schemaWithRequiredKeys(own, key))
		}
	}
	return strict.JSONSchemaMap{"oneOf": choices}
}

func onCallProvidersSchema(c ComponentCatalog) strict.JSONSchemaMap {
	services := strict.JSONSchemaMap{}
	for _, kind := range c.OnCallProviderKinds {
		services[kind.Name] = strict.GenerateSchema(kind.NewDefaultOptions())
	}
	return strict.JSONSchemaMap{"type": "object", "properties": services, "additionalProperties": false}
}

func schemaProperties(schema strict.JSONSchemaMap) strict.JSONSchemaMap {
	below, is := schema["properties"].(strict.JSONSchemaMap)
	if !is {
		return strict.JSONSchemaMap{}
	}
	return below
}

// tableArraySchema returns the schema of [[key]], with the description of the schema that it replaces.
func tableArraySchema(replaced any, item strict.JSONSchemaMap) strict.JSONSchemaMap {
	return copySchemaDescription(replaced, strict.JSONSchemaMap{"type": "array", "items": item})
}

// namedTablesSchema returns the schema of [key.NAME], with the description of the schema that it replaces.
func namedTablesSchema(replaced any, item strict.JSONSchemaMap) strict.JSONSchemaMap {
	return copySchemaDescription(replaced, strict.JSONSchemaMap{"type": "object", "additionalProperties": item})
}

func copySchemaDescription(replaced any, schema strict.JSONSchemaMap) strict.JSONSchemaMap {
	if old, is := replaced.(strict.JSONSchemaMap); is {
		schema["description"] = old["description"]
	}
	return schema
}

func schemaWithRequiredKeys(schema strict.JSONSchemaMap, keys ...string) strict.JSONSchemaMap {
	schema["required"] = keys
	return schema
}

func encodeSchema(schema strict.JSONSchemaMap, title string) ([]byte, error) {
	schema["$schema"], schema["title"] = jsonSchemaVersionURL, title
	text, err := json.MarshalIndent(schema, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("write schema: %w", err)
	}
	return append(text, '\n'), nil
}
