package main

import (
	"context"
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
)

const servicesPerStory = 100

func measureControls(pattern *regexp.Regexp) error {
	for _, table := range []struct {
		head  string
		isBad bool
	}{{draw.BadStoriesHead, true}, {draw.HealthyStoriesHead, false}} {
		fmt.Print(table.head)
		for _, story := range draw.Stories {
			if story.IsBad() != table.isBad {
				continue
			}
			releases := story.Find(firstSeed.or(publishedControlsSeed), chooseSeedCount(servicesPerStory))
			if err := measureSettings(story, releases, pattern); err != nil {
				return err
			}
			measurePeers(story, releases, pattern)
		}
	}
	return nil
}

func measureSettings(story draw.Story, releases []draw.Release, pattern *regexp.Regexp) error {
	settings := slices.DeleteFunc(slices.Clone(draw.Settings), func(s draw.Setting) bool { return !pattern.MatchString(story.Name + " " + s.Name) })
	if len(settings) == 0 {
		return nil
	}
	results, err := judgeBySettings(story, releases, settings)
	if err != nil {
		return err
	}
	for i, setting := range settings {
		var byDefault []draw.Result
		if j := slices.IndexFunc(settings, func(s draw.Setting) bool { return s.IsDefaultOf(setting) }); j >= 0 {
			byDefault = results[j]
		}
		fmt.Print(draw.FormatStory(story, setting, results[i], byDefault))
	}
	return nil
}

// judgeBySettings returns the results of each setting.
func judgeBySettings(story draw.Story, releases []draw.Release, settings []draw.Setting) ([][]draw.Result, error) {
	defer debug.SetGCPercent(debug.SetGCPercent(drawGCPercent))
	var plans []string
	for _, setting := range settings {
		lines, err := setting.Lines()
		if err != nil {
			return nil, err
		}
		plans = append(plans, story.Lines+lines+*planLines)
	}
	all := make([][]draw.Result, len(settings))
	for _, r := range releases {
		results, err := r.JudgeBy(context.Background(), plans...)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r, err)
		}
		for i, result := range results {
			printResult(settings[i].Name+": ", result)
			all[i] = append(all[i], result)
		}
	}
	return all, nil
}

func measurePeers(story draw.Story, releases []draw.Release, pattern *regexp.Regexp) {
	var scrapes []draw.Scrapes
	for _, peer := range draw.Peers {
		if !pattern.MatchString(story.Name + " " + peer.Name) {
			continue
		}
		if scrapes == nil { // no peer changes a world, so they share it
			for _, r := range releases {
				scrapes = append(scrapes, r.Scrape())
			}
		}
		fmt.Print(draw.FormatPeer(story, peer, scrapes))
	}
}
