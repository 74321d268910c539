package quality

import "github.com/bakewatch/bakewatch/cmd/benchmark/peers"

// tunedSettings are the settings for each service. `make quality-tune` writes them.
var tunedSettings = map[tuningKey]peers.ToolSetting{
	{"argo rollouts", 0.1, 0.001}:       {LimitFactor: 50, FailureCountOrMinutes: 2},    // false alarms: 5
	{"argo rollouts", 0.1, 0.01}:        {LimitFactor: 5, FailureCountOrMinutes: 8},     // false alarms: 0
	{"argo rollouts", 1, 0.001}:         {LimitFactor: 10, FailureCountOrMinutes: 8},    // false alarms: 2
	{"argo rollouts", 1, 0.01}:          {LimitFactor: 4, FailureCountOrMinutes: 8},     // false alarms: 5
	{"argo rollouts", 10, 0.001}:        {LimitFactor: 4, FailureCountOrMinutes: 8},     // false alarms: 3
	{"argo rollouts", 10, 0.01}:         {LimitFactor: 5, FailureCountOrMinutes: 5},     // false alarms: 3
	{"argo rollouts", 100, 0.001}:       {LimitFactor: 5, FailureCountOrMinutes: 5},     // false alarms: 0
	{"argo rollouts", 100, 0.01}:        {LimitFactor: 5, FailureCountOrMinutes: 0},     // false alarms: 2
	{"argo rollouts", 1000, 0.001}:      {LimitFactor: 5, FailureCountOrMinutes: 0},     // false alarms: 1
	{"argo rollouts", 1000, 0.01}:       {LimitFactor: 4, FailureCountOrMinutes: 0},     // false alarms: 1
	{"flagger", 0.1, 0.001}:             {LimitFactor: 50, FailureCountOrMinutes: 2},    // false alarms: 0
	{"flagger", 0.1, 0.01}:              {LimitFactor: 7, FailureCountOrMinutes: 4},     // false alarms: 0
	{"flagger", 1, 0.001}:               {LimitFactor: 10, FailureCountOrMinutes: 4},    // false alarms: 4
	{"flagger", 1, 0.01}:                {LimitFactor: 3, FailureCountOrMinutes: 6},     // false alarms: 5
	{"flagger", 10, 0.001}:              {LimitFactor: 5, FailureCountOrMinutes: 4},     // false alarms: 3
	{"flagger", 10, 0.01}:               {LimitFactor: 4, FailureCountOrMinutes: 4},     // false alarms: 2
	{"flagger", 100, 0.001}:             {LimitFactor: 4, FailureCountOrMinutes: 4},     // false alarms: 4
	{"flagger", 100, 0.01}:              {LimitFactor: 4, FailureCountOrMinutes: 1},     // false alarms: 2
	{"flagger", 1000, 0.001}:            {LimitFactor: 4, FailureCountOrMinutes: 1},     // false alarms: 3
	{"flagger", 1000, 0.01}:             {LimitFactor: 4, FailureCountOrMinutes: 1},     // false alarms: 1
	{"consecutive checks", 0.1, 0.001}:  {LimitFactor: 50, FailureCountOrMinutes: 1},    // false alarms: 1
	{"consecutive checks", 0.1, 0.01}:   {LimitFactor: 15, FailureCountOrMinutes: 2},    // false alarms: 2
	{"consecutive checks", 1, 0.001}:    {LimitFactor: 15, FailureCountOrMinutes: 2},    // false alarms: 5
	{"consecutive checks", 1, 0.01}:     {LimitFactor: 2, FailureCountOrMinutes: 5},     // false alarms: 0
	{"consecutive checks", 10, 0.001}:   {LimitFactor: 2, FailureCountOrMinutes: 5},     // false alarms: 1
	{"consecutive checks", 10, 0.01}:    {LimitFactor: 3, FailureCountOrMinutes: 3},     // false alarms: 1
	{"consecutive checks", 100, 0.001}:  {LimitFactor: 4, FailureCountOrMinutes: 2},     // false alarms: 6
	{"consecutive checks", 100, 0.01}:   {LimitFactor: 4, FailureCountOrMinutes: 1},     // false alarms: 1
	{"consecutive checks", 1000, 0.001}: {LimitFactor: 4, FailureCountOrMinutes: 1},     // false alarms: 1
	{"consecutive checks", 1000, 0.01}:  {LimitFactor: 4, FailureCountOrMinutes: 0},     // false alarms: 2
	{"mann-whitney", 0.1, 0.001}:        {LimitFactor: 0.05, FailureCountOrMinutes: 1},  // false alarms: 0
	{"mann-whitney", 0.1, 0.01}:         {LimitFactor: 0.05, FailureCountOrMinutes: 1},  // false alarms: 0
	{"mann-whitney", 1, 0.001}:          {LimitFactor: 0.05, FailureCountOrMinutes: 1},  // false alarms: 0
	{"mann-whitney", 1, 0.01}:           {LimitFactor: 0.02, FailureCountOrMinutes: 1},  // false alarms: 5
	{"mann-whitney", 10, 0.001}:         {LimitFactor: 0.02, FailureCountOrMinutes: 1},  // false alarms: 4
	{"mann-whitney", 10, 0.01}:          {LimitFactor: 0.002, FailureCountOrMinutes: 1}, // false alarms: 3
	{"mann-whitney", 100, 0.001}:        {LimitFactor: 0.002, FailureCountOrMinutes: 1}, // false alarms: 5
	{"mann-whitney", 100, 0.01}:         {LimitFactor: 0.005, FailureCountOrMinutes: 1}, // false alarms: 6
	{"mann-whitney", 1000, 0.001}:       {LimitFactor: 0.005, FailureCountOrMinutes: 1}, // false alarms: 3
	{"mann-whitney", 1000, 0.01}:        {LimitFactor: 0.001, FailureCountOrMinutes: 1}, // false alarms: 0
	{"burn rate", 0.1, 0.001}:           {LimitFactor: 1, FailureCountOrMinutes: 1},     // false alarms: 4
	{"burn rate", 0.1, 0.01}:            {LimitFactor: 1.5, FailureCountOrMinutes: 4},   // false alarms: 4
	{"burn rate", 1, 0.001}:             {LimitFactor: 0.7, FailureCountOrMinutes: 1},   // false alarms: 1
	{"burn rate", 1, 0.01}:              {LimitFactor: 0.3, FailureCountOrMinutes: 1},   // false alarms: 6
	{"burn rate", 10, 0.001}:            {LimitFactor: 0.7, FailureCountOrMinutes: 2},   // false alarms: 3
	{"burn rate", 10, 0.01}:             {LimitFactor: 0.3, FailureCountOrMinutes: 1},   // false alarms: 1
	{"burn rate", 100, 0.001}:           {LimitFactor: 0.3, FailureCountOrMinutes: 1},   // false alarms: 3
	{"burn rate", 100, 0.01}:            {LimitFactor: 0.3, FailureCountOrMinutes: 1},   // false alarms: 3
	{"burn rate", 1000, 0.001}:          {LimitFactor: 0.3, FailureCountOrMinutes: 1},   // false alarms: 3
	{"burn rate", 1000, 0.01}:           {LimitFactor: 0.3, FailureCountOrMinutes: 1},   // false alarms: 2
}
