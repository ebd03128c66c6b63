package controlhttp

import (
	"context"

	"rhid/internal/api/control"
)

// Reload makes the daemon read its configuration again, or returns why it kept the old one. With force it is
// applied even if no node could then serve a service.
func (c *Client) Reload(ctx context.Context, force bool) error {
	_, err := c.ReloadWith(ctx, control.ReloadRequest{Force: force})
	return err
}
