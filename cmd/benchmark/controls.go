package main

import (
	"context"
	"fmt"
	"regexp"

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
	for _, setting := range draw.Settings {
		if !pattern.MatchString(story.Name + " " + setting.Name) {
			continue
		}
		results, err := judgeEach(releases, func(r draw.Release, ctx context.Context, lines string) (draw.Result, error) {
			return r.Judge(ctx, setting.Lines+lines)
		})
		if err != nil {
			return err
		}
		fmt.Print(draw.FormatStory(story, setting, results))
	}
	return nil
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
