package scaffold

import (
	"os"
	"path/filepath"

	"github.com/bakewatch/bakewatch/configs"
)

// The schemas let editors complete keys. Their paths are relative to the daemon's file.
const (
	daemonSchemaFile = "schemas/bakewatch.schema.json"
	planSchemaFile   = "schemas/plan.schema.json"
)

// WriteSchemas creates those that are missing, if a new file names them or their folder exists.
func (f Folder) WriteSchemas(hasNewFiles bool) error {
	if _, err := os.Stat(filepath.Dir(f.pathOf(planSchemaFile))); err != nil && !hasNewFiles {
		return nil
	}
	for file, generate := range map[string]func(configs.ComponentCatalog) ([]byte, error){
		daemonSchemaFile: configs.DaemonConfigJSONSchema, planSchemaFile: configs.PlanJSONSchema,
	} {
		if _, err := os.Lstat(f.pathOf(file)); err == nil {
			continue
		}
		schema, err := generate(f.Catalog)
		if err == nil {
			err = CreateFile(f.pathOf(file), string(schema))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f Folder) pathOf(file string) string {
	return filepath.Join(filepath.Dir(f.Daemon.FilePath), file)
}

func (f Folder) renderSchemaLine(planPath string) string {
	path, err := filepath.Rel(filepath.Dir(planPath), f.pathOf(planSchemaFile))
	if err != nil { // only one of them is absolute
		path, _ = filepath.Abs(f.pathOf(planSchemaFile))
	}
	return "#:schema " + filepath.ToSlash(path) + "\n"
}
