package probe

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestHAProxySharedReadings(t *testing.T) {
	large := []byte(haproxyHead)
	for i := range 1000 {
		large = fmt.Appendf(large, "app%d,BACKEND,UP\n", i)
	}
	for _, tt := range []struct {
		name            string
		checks, rate    int
		stats           []byte
		fetches, shared int // in the third second
	}{
		{"few checks", 20, 20, []byte(haproxyText), 0, 0},
		{"many checks", 200, 200, []byte(haproxyText), 2, 200},
		{"fast checks see each reading once", 10, 200, []byte(haproxyText), 2, 20},
		{"most backends have no check", 200, 200, large, 0, 0},
		{"the reading fails", 200, 200, nil, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			cache := haproxyCache{sources: map[string]*haproxySource{}}
			lastRead := make([]time.Time, tt.checks)
			var fetches, shared int
			for range 3 {
				fetches = 0
				shared = 0
				for i := range tt.rate {
					if _, ok := cache.snapshot("socket", lastRead[i%tt.checks], func() ([]byte, haproxyWorker) {
						fetches++
						return tt.stats, haproxyWorker{}
					}); ok {
						shared++
					}
					lastRead[i%tt.checks] = time.Now()
					<-time.After(time.Second / time.Duration(tt.rate))
				}
			}
			if fetches != tt.fetches || shared != tt.shared {
				t.Errorf("%s: %d fetches served %d probes, want %d and %d", tt.name, fetches, shared, tt.fetches, tt.shared)
			}
		})
	}
}

func TestSlowHAProxyIsReadLessOften(t *testing.T) {
	for _, tt := range []struct{ reading, lifetime time.Duration }{
		{time.Millisecond, 500 * time.Millisecond},
		{25 * time.Millisecond, 750 * time.Millisecond},
		{200 * time.Millisecond, 950 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			cache := haproxyCache{sources: map[string]*haproxySource{}}
			var fetchedAt []time.Time
			for len(fetchedAt) < 2 {
				cache.snapshot("socket", time.Time{}, func() ([]byte, haproxyWorker) {
					fetchedAt = append(fetchedAt, time.Now())
					<-time.After(tt.reading)
					return []byte(haproxyText), haproxyWorker{}
				})
				<-time.After(time.Millisecond)
			}
			if got := fetchedAt[1].Sub(fetchedAt[0]); got != tt.lifetime {
				t.Errorf("a reading that takes %v is repeated after %v, want %v", tt.reading, got, tt.lifetime)
			}
		})
	}
}
