package alerts

import (
	"context"
	"maps"
	"sync"
	"time"

	"starling.dev/starling/feature/diagnose/explain"
)

const (
	// restFactor is how many times its own duration a survey is reused at least. It keeps the core busy.
	restFactor = 50
	// maxSurveyAge limits that.
	maxSurveyAge = 45 * time.Second
)

// surveys caches the last survey of each namespace, for all alerts.
type surveys struct {
	mu     sync.Mutex // held during a survey, so that only one runs
	latest map[string]survey
}

type survey struct {
	explain.Survey
	at time.Time
}

// of returns a survey that is younger than maxAge, unless surveys take too long for that.
func (c *surveys) of(ctx context.Context, cfg Config, namespace string, maxAge time.Duration) (survey, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := cfg.Now()
	maps.DeleteFunc(c.latest, func(_ string, s survey) bool { return now.Sub(s.at).Abs() >= maxSurveyAge })
	if s, ok := c.latest[namespace]; ok && now.Sub(s.at) < max(maxAge, restFactor*s.Took) {
		return s, nil
	}

	found, err := cfg.Survey(ctx, namespace)
	if err != nil {
		return survey{}, err
	}
	if c.latest == nil {
		c.latest = map[string]survey{}
	}
	c.latest[namespace] = survey{found, cfg.Now()}
	return c.latest[namespace], nil
}
