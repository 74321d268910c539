package history

import (
	"bytes"
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/internal/pastcache"
	"github.com/bakewatch/bakewatch/rules"
)

// storedSeries is one series of an answer.
type storedSeries struct {
	Labels   map[string]string
	Instants []int
	Values   []float64
}

// readFolderOrServer keeps answers without errors in the folder. A folder that can't be read or written only costs time.
func (s *Sampler) readFolderOrServer(q rules.Query, from time.Time, step time.Duration, count int) []rules.QueryResult {
	if s.Folder == "" || s.Now.Sub(from.Add(time.Duration(count-1)*step)) < pastcache.MinAge {
		return s.readFromServer(q, from, step, count)
	}
	file := filepath.Join(s.Folder, fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %d %d %d", pastcache.KeyOf(q), from.UnixNano(), step, count))))
	if content, err := os.ReadFile(file); err == nil {
		if results, ok := decodeAnswer(content, count); ok {
			return results
		}
	}
	results := s.readFromServer(q, from, step, count)
	if !slices.ContainsFunc(results, func(r rules.QueryResult) bool { return r.Err != nil }) {
		_ = os.WriteFile(file, encodeAnswer(results), 0o600)
	}
	return results
}

// encodeAnswer appends a checksum, because a replay may be killed while it writes.
func encodeAnswer(results []rules.QueryResult) []byte {
	var all []storedSeries
	indexByLabels := map[uint64]int{}
	for instant, r := range results {
		for _, sample := range r.Samples {
			signature := model.LabelsToSignature(sample.Labels)
			i, isKnown := indexByLabels[signature]
			if !isKnown {
				i, indexByLabels[signature], all = len(all), len(all), append(all, storedSeries{Labels: sample.Labels})
			}
			all[i].Instants, all[i].Values = append(all[i].Instants, instant), append(all[i].Values, sample.Value)
		}
	}
	var content bytes.Buffer
	_ = gob.NewEncoder(&content).Encode(all) // fails for no value of this type
	return append(content.Bytes(), checksum(content.Bytes())...)
}

func decodeAnswer(content []byte, count int) ([]rules.QueryResult, bool) {
	var all []storedSeries
	end := len(content) - crc32.Size
	if end <= 0 || !bytes.Equal(checksum(content[:end]), content[end:]) || gob.NewDecoder(bytes.NewReader(content)).Decode(&all) != nil {
		return nil, false
	}
	results := make([]rules.QueryResult, count)
	for _, series := range all {
		for i, instant := range series.Instants {
			results[instant].Samples = append(results[instant].Samples, rules.Sample{Labels: series.Labels, Value: series.Values[i]})
		}
	}
	return results, true
}

func checksum(content []byte) []byte {
	hash := crc32.NewIEEE()
	hash.Write(content)
	return hash.Sum(nil)
}
