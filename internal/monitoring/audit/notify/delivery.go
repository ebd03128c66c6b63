package notify

import (
	"context"
	"errors"
	"slices"
	"time"
)

// rejectedEventLifetime is how long an event that the receiver rejects is retried.
const rejectedEventLifetime = time.Hour

// rejectedError is a failure that the content of a message may have caused.
type rejectedError struct{ error }

// throttledError is a receiver's request to wait.
type throttledError struct {
	error
	wait time.Duration
}

// deliverBatch sends one message, if one is due. It reports whether the rest of the batch is due at once.
func (n *Notifier) deliverBatch(ctx context.Context) (more bool) {
	if time.Now().Before(n.nextSend) {
		return false
	}
	defer func() { n.health.setRejection(n.batcher.oldestRejection()) }()
	pending := append(n.pendingAlarms(time.Now()), n.pendingEvents(time.Now())...)
	if n.mustYieldToPage(pending, time.Now()) {
		return false
	}
	batch, wait := n.fitBatch(n.batcher.next(pending))
	if len(batch) == 0 {
		return false
	}
	more = n.sendsDatagrams() && len(batch) > maxDatagrams
	if more {
		batch = batch[:maxDatagrams]
	}
	sent, err := n.send(ctx, Message{Cluster: n.Cluster, Sender: n.Self, Alerts: batch})
	for i := range batch[:sent] {
		n.complete(&batch[i])
	}
	if ctx.Err() != nil {
		return false
	}
	n.health.setResult(err)
	switch throttled, isThrottled := errors.AsType[throttledError](err); {
	case err == nil:
		n.batcher.grow()
	case isThrottled:
		wait = max(wait, throttled.wait)
	case errors.As(err, new(rejectedError)):
		n.handleRejection(batch[sent:], err)
	}
	more = more && err == nil
	if !more {
		n.nextSend = time.Now().Add(wait)
	}
	if sent > 0 {
		n.Replicate(ctx)
	}
	return more
}

// fitBatch returns the alerts that the receiver's limits allow now, and the pause that must follow them.
func (n *Notifier) fitBatch(batch []Alert) ([]Alert, time.Duration) {
	if n.conf.Webhook == nil {
		return batch, n.conf.Every
	}
	chat, ok := chatFormatOf(n.conf.Webhook.Format)
	if !ok {
		return batch, n.conf.Every
	}
	mayNow, pause := chat.share(n.Self, n.Sites, time.Now())
	if !mayNow {
		return nil, 0
	}
	return chat.fit(batch), max(n.conf.Every, pause)
}

func (n *Notifier) handleRejection(unsent []Alert, err error) {
	if n.conf.Webhook != nil && len(unsent) > 1 { // the other kinds of receiver get one alert at a time
		n.batcher.limit = len(unsent) / 2
		return
	}
	a := &unsent[0]
	if since := n.batcher.isolate(a, err); !a.isAlarm() && time.Since(since) >= rejectedEventLifetime {
		n.complete(a)
		n.health.recordLoss(err.Error())
		n.health.setResult(nil)
	}
}

// complete takes an alert out of the pending ones.
func (n *Notifier) complete(a *Alert) {
	delete(n.batcher.rejected, keyOf(a))
	if a.isAlarm() {
		n.recordNotified(a)
	} else {
		n.queue = slices.DeleteFunc(n.queue, func(queued Alert) bool { return queued.recordID == a.recordID })
	}
}

// sendToReceiver returns how many alerts, from the first, were delivered.
func (n *Notifier) sendToReceiver(ctx context.Context, m Message) (sent int, err error) {
	if n.conf.Syslog != nil {
		n.awaitLinks(ctx, m.Alerts)
	}
	switch { // these senders apply the timeout to each step, because a whole batch may take longer
	case n.conf.Exec != nil:
		return n.runCommands(ctx, m)
	case n.conf.SNMP != nil:
		return n.sendSNMP(ctx, m)
	case n.sendsDatagrams():
		return n.sendSyslogDatagrams(ctx, m)
	}
	ctx, cancel := context.WithTimeout(ctx, n.conf.Timeout)
	defer cancel()
	if n.conf.Webhook != nil {
		err = postWebhook(ctx, n.conf.Webhook, m)
	} else {
		err = n.sendSyslogStream(ctx, m)
	}
	if err != nil {
		return 0, err
	}
	return len(m.Alerts), nil
}
