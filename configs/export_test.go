package configs

// EditionRow is a row of the edition's table, for tests.
type EditionRow struct {
	Place, Key string
	Value      any // as TOML decodes it
}

// ListEditionRows returns those of all editions.
func ListEditionRows() (rows []EditionRow) {
	for _, row := range editionRows {
		rows = append(rows, EditionRow{string(row.place), row.key, row.value})
	}
	return rows
}
