package notify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"rhid/checks"
	"rhid/internal/config"
	"rhid/internal/sys/secret"
)

const (
	maxReplyBytes  = 64 << 10
	maxQuotedBytes = 200
	maxRedirects   = 10
	maxRetryAfter  = time.Hour
)

// postWebhook delivers a message. Its error has no secret, even if the receiver's reply quotes the request.
func postWebhook(ctx context.Context, written *config.Webhook, m Message) error {
	w, err := secret.Resolve(written)
	if err != nil {
		return err
	}
	if err := post(ctx, w, m); err != nil {
		return redactorOf(written, w).Error(err)
	}
	return nil
}

func post(ctx context.Context, w *config.Webhook, m Message) error {
	request, err := buildRequest(ctx, w, m)
	if err != nil {
		return withoutURL(err)
	}
	response, err := (&http.Client{CheckRedirect: followOnlyPOST}).Do(request)
	if err != nil {
		return withoutURL(err)
	}
	defer response.Body.Close()
	if err := checkResponse(w, response); err != nil {
		return fmt.Errorf("%s answers %s: %w", request.URL.Host, response.Status, err)
	}
	return nil
}

func buildRequest(ctx context.Context, w *config.Webhook, m Message) (*http.Request, error) {
	bodyTemplate, err := w.Body(config.ReadFile)
	if bodyTemplate == nil { // A template in a wrong encoding is still sent.
		return nil, err
	}
	var rendered bytes.Buffer
	if err := bodyTemplate.Execute(&rendered, m); err != nil {
		return nil, rejectedError{fmt.Errorf("rendering the body: %w", err)}
	}
	address, body, err := signRequest(w, rendered.Bytes(), time.Now())
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if w.TokenFile != "" {
		token, err := readSecret(w.TokenFile)
		if err != nil {
			return nil, err
		}
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return request, nil
}

// followOnlyPOST is the redirect policy of webhooks. It does not follow 301, 302 and 303, which would drop the
// body. Nor does it leave HTTPS, which would send the token in clear text.
func followOnlyPOST(next *http.Request, via []*http.Request) error {
	leavesHTTPS := via[0].URL.Scheme == "https" && next.URL.Scheme != "https"
	if next.Method != http.MethodPost || leavesHTTPS || len(via) >= maxRedirects {
		return http.ErrUseLastResponse
	}
	next.Header.Del("Referer") // the URL may hold a secret
	return nil
}

func checkResponse(w *config.Webhook, response *http.Response) error {
	reply, _ := io.ReadAll(io.LimitReader(response.Body, maxReplyBytes)) //nolint:errcheck // a partial reply fails where it is parsed
	redirectedToPage := response.Request.Response != nil && strings.HasPrefix(response.Header.Get("Content-Type"), "text/html")
	if response.StatusCode/100 == 3 || redirectedToPage {
		return errors.New("redirected, perhaps to a login page; check url and token_file")
	}
	if response.StatusCode/100 == 2 {
		return checkBotReply(w, reply)
	}
	err := fmt.Errorf("%q", excerpt(reply))
	if wait := parseRetryAfter(response.Header.Get("Retry-After"), time.Now()); wait > 0 {
		return throttledError{err, wait}
	}
	if throttled, ok := errors.AsType[throttledError](checkBotReply(w, reply)); ok {
		return throttled
	}
	switch response.StatusCode {
	case http.StatusBadRequest, http.StatusForbidden, // a web application firewall may reject the text
		http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity, http.StatusInternalServerError:
		return rejectedError{err}
	default:
		return err
	}
}

// excerpt returns the start of a reply. It marks the cut, by which a Redactor finds a secret that was cut in two. It also masks the
// query of a quoted URL, which may have a signature that only this request had.
func excerpt(reply []byte) string {
	return secret.RedactUnknown(checks.Cut(string(reply), maxQuotedBytes))
}

// parseRetryAfter accepts seconds or a date (RFC 9110, 10.2.3), and returns zero for anything else.
func parseRetryAfter(value string, now time.Time) time.Duration {
	var wait time.Duration
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if date, err := http.ParseTime(value); err == nil {
		wait = date.Sub(now)
	}
	return min(max(wait, 0), maxRetryAfter)
}

// withoutURL strips the URL, which may hold a secret, from an error.
func withoutURL(err error) error {
	if urlError, ok := errors.AsType[*url.Error](err); ok {
		return urlError.Err
	}
	return err
}
