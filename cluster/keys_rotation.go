package cluster

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/cluster/internal/keyring"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/replication"
	"rhid/cluster/internal/wire"
	"rhid/internal/sys/prose"
)

// RotateKey makes key the primary gossip key on every configured node, and removes all others. All nodes
// must be up, and each first rewrites its current keys to prove that it can save them. Every node
// acknowledges a step before the next begins, so nodes can always decrypt each other's traffic. After an
// error the cluster keeps running, possibly with both keys and ProblemKeys; call RotateKey again, on any
// node and with any key, to finish.
//
// A key that this node already has (see AddKey) is never sent, because anyone with the current key could read it.
func (c *Cluster) RotateKey(ctx context.Context, key []byte) error {
	if c.keyring.Memberlist == nil {
		return keyring.ErrNotEncrypted
	}
	if missing := c.notAlive(); len(missing) > 0 {
		return fmt.Errorf("rotate the key: nodes unreachable: %s", strings.Join(missing, ", "))
	}
	first := keyring.CheckWritable
	then := []keyring.Op{keyring.Add, keyring.Use, keyring.KeepOnly}
	if slices.ContainsFunc(c.keyring.Keys(), func(k []byte) bool { return bytes.Equal(k, key) }) {
		first = keyring.CheckPresent
		then = then[1:]
	}
	if err := c.changeKeys(ctx, first, key); err != nil {
		return fmt.Errorf("rotate the key: nothing was changed: %w", err)
	}
	for _, op := range then {
		if op == keyring.KeepOnly {
			c.awaitOldMessages(ctx)
		}
		err := c.changeKeys(ctx, op, key)
		if err == nil {
			continue
		}
		if op == keyring.Add { // safe to roll back: no node encrypts with it yet
			rollbackCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.members.Profile.TCPTimeout)
			err = errors.Join(err, c.changeKeys(rollbackCtx, keyring.Remove, key))
			cancel()
		}
		return fmt.Errorf("rotate the key (another attempt, with any key, ends it): %w", err)
	}
	return nil
}

// awaitOldMessages lets the messages that an earlier key has encrypted arrive. A node that had already removed that key
// would lose them, and report their sender for a wrong key.
func (c *Cluster) awaitOldMessages(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(c.members.Profile.TCPTimeout):
	}
}

// AddKey installs a decryption key on this node only. Operators use it to distribute a new key out of band
// when the current one has leaked.
func (c *Cluster) AddKey(key []byte) error {
	if err := c.keyring.Change(keyring.Add, key); err != nil {
		return fmt.Errorf("add the key: %w", err)
	}
	return nil
}

func (c *Cluster) notAlive() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var list []string
	for _, n := range c.members.Nodes {
		if p := c.replicator.Peers[n.Name]; p != nil && !p.Alive {
			list = append(list, n.Name)
		}
	}
	return list
}

// changeKeys applies one rotation step on every node and waits for all answers.
func (c *Cluster) changeKeys(ctx context.Context, op keyring.Op, key []byte) error {
	if err := c.keyring.Change(op, op.Argument(key)); err != nil {
		return fmt.Errorf("%s key %s here: %w", op, KeyID(key), err)
	}
	c.mu.Lock()
	names := slices.Sorted(maps.Keys(c.replicator.Peers))
	c.mu.Unlock()
	errs := make([]error, len(names))
	var wg sync.WaitGroup
	for i, name := range names {
		wg.Go(func() {
			if err := c.askKeyChange(ctx, name, op, op.Argument(key)); err != nil {
				errs[i] = fmt.Errorf("%s key %s on %s: %w", op, KeyID(key), name, err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// askKeyChange retries until the node answers or ctx ends. Answers can be lost, and key changes are idempotent.
func (c *Cluster) askKeyChange(ctx context.Context, node string, op keyring.Op, key []byte) error {
	c.mu.Lock()
	c.requests.keyChanges++
	startCount := c.replicator.Incarnation >> record.StartCountShift
	nonce := startCount<<record.StartCountShift + c.requests.keyChanges // increases across restarts too
	m := &message.Message{Kind: message.KeyChange, Nonce: nonce, Op: op, Key: key}
	c.mu.Unlock()
	for ctx.Err() == nil {
		wait, cancel := context.WithTimeout(ctx, c.members.Profile.TCPTimeout)
		answer := c.exchange(wait, node, m)
		if answer == nil {
			<-wait.Done()
		}
		cancel()
		if answer == nil {
			continue
		}
		if answer.Text != "" {
			return errors.New(answer.Text)
		}
		return nil
	}
	return fmt.Errorf("no answer: %w", ctx.Err())
}

// handleKeyChange applies a peer's key change. It rejects replays, which could restore a removed key. The
// caller has already dropped a key change that was signed for an earlier incarnation of this node.
func (c *Cluster) handleKeyChange(p *replication.Peer, m *message.Message) {
	err := errors.New("replayed key change")
	if c.ids.KeyOf(m.From) == "" || m.Nonce >= c.requests.lastKeyChange[m.From] {
		c.requests.lastKeyChange[m.From] = max(c.requests.lastKeyChange[m.From], m.Nonce)
		c.unlocked(func() { err = c.keyring.Change(m.Op, m.Key) })
	}
	answer := &message.Message{Kind: message.Answer, Nonce: m.Nonce}
	level := slog.LevelInfo
	if err != nil {
		answer.Text = prose.Truncate(err.Error(), wire.MaxErrorText)
		level = slog.LevelWarn
	}
	id := hex.EncodeToString(m.Key[:min(4, len(m.Key))])
	if m.Op == keyring.Add {
		id = KeyID(m.Key)
	}
	c.events.Log(level, "cluster key", "op", m.Op.String(), "key", id, "asked_by", m.From, "error", answer.Text)
	p.QueueMessage(answer)
	c.events.WakeLoop()
}
