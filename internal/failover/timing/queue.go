package timing

import (
	"container/heap"
	"time"
)

// Timer is an entry of a Queue. It must not be copied while it is set.
type Timer struct {
	Fire func()

	due  time.Time
	slot int // position in the heap plus one; 0 if it is not set
}

// Queue holds timers in the order in which they are due.
type Queue struct{ timers timerHeap }

// Set moves a timer to a time, or stops it if that is zero.
func (q *Queue) Set(t *Timer, due time.Time) {
	t.due = due
	switch {
	case t.slot == 0 && due.IsZero(): // The timer is stopped already.
	case t.slot == 0:
		heap.Push(&q.timers, t)
	case due.IsZero():
		heap.Remove(&q.timers, t.slot-1)
	default:
		heap.Fix(&q.timers, t.slot-1)
	}
}

// Next returns when the first timer is due; zero for never.
func (q *Queue) Next() time.Time {
	if len(q.timers) == 0 {
		return time.Time{}
	}
	return q.timers[0].due
}

// FireDue stops and fires the timers that are due.
func (q *Queue) FireDue(now time.Time) {
	for len(q.timers) > 0 && !now.Before(q.Next()) {
		heap.Pop(&q.timers).(*Timer).Fire()
	}
}

type timerHeap []*Timer

func (h *timerHeap) Len() int           { return len(*h) }
func (h *timerHeap) Less(i, j int) bool { return (*h)[i].due.Before((*h)[j].due) }

func (h *timerHeap) Swap(i, j int) {
	all := *h
	all[i], all[j] = all[j], all[i]
	all[i].slot = i + 1
	all[j].slot = j + 1
}

func (h *timerHeap) Push(x any) {
	t := x.(*Timer)
	*h = append(*h, t)
	t.slot = len(*h)
}

func (h *timerHeap) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	*h = (*h)[:last]
	t.slot = 0
	return t
}
