package tick

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
)

func TestProbesOfOneSourceShareAReading(t *testing.T) {
	for name, tt := range map[string]struct {
		sources []Source
		want    []string
	}{
		"one source":  {[]Source{"a", "a", "a"}, []string{"a: 3 probes", "a: 3 probes", "a: 3 probes"}},
		"two sources": {[]Source{"a", "b", "a"}, []string{"a: 2 probes", "b: 1 probes", "a: 2 probes"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var together Tick
			var probes sync.WaitGroup
			got := make([]string, len(tt.sources))
			reads := make(chan Source, len(tt.sources))
			distinct := map[Source]bool{}
			for i, source := range tt.sources {
				distinct[source] = true
				ctx := together.Join(t.Context(), source)
				probes.Go(func() {
					got[i] = *Share(ctx, func(probes int) *string {
						reads <- source
						return new(fmt.Sprintf("%s: %d probes", source, probes))
					})
				})
				synctest.Wait() // The probe must not read before the others have joined.
			}
			together.Close()
			probes.Wait()
			if diff := cmp.Diff(tt.want, got); diff != "" || len(reads) != len(distinct) {
				t.Errorf("%s: %d readings of %d sources (-want +got):\n%s", name, len(reads), len(distinct), diff)
			}
		})
	}
}

func TestProbeMustReadByItself(t *testing.T) {
	succeeds := func(int) *string { return new("a reading") }
	for name, prepare := range map[string]func(first, second context.Context) context.Context{
		"it has joined no tick": func(_, _ context.Context) context.Context { return t.Context() },
		"it reads again": func(first, _ context.Context) context.Context {
			Share(first, succeeds)
			return first
		},
		"the reading has failed": func(first, second context.Context) context.Context {
			Share(first, func(int) *string { return nil })
			return second
		},
		"the reading has panicked": func(first, second context.Context) context.Context {
			func() {
				defer func() { _ = recover() }()
				Share(first, func(int) *string { panic("a bug") })
			}()
			return second
		},
	} {
		var together Tick
		first, second := together.Join(t.Context(), "a"), together.Join(t.Context(), "a")
		together.Close()
		if got := Share(prepare(first, second), succeeds); got != nil {
			t.Errorf("%s: got %q, want nil", name, *got)
		}
	}
}
