package notify

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/internal/config"
)

// The rate-limit error codes of the group bots.
const (
	dingTalkThrottled    = 410100
	dingTalkThrottledOld = 130101
	weComThrottled       = 45009
	feishuThrottled      = 11232
	feishuBadRequest     = 9499 // also the code for a malformed body; only the message differs
)

// dingTalkBlock is how long DingTalk blocks a bot that exceeded its limit.
const dingTalkBlock = 10 * time.Minute

// signRequest returns the URL and the body, signed if the bot has a secret.
func signRequest(w *config.Webhook, body []byte, now time.Time) (string, []byte, error) {
	if w.SecretFile == "" {
		return w.URL, body, nil
	}
	secret, err := readSecret(w.SecretFile)
	if err != nil {
		return "", nil, err
	}
	if w.Format == "feishu" {
		body, err = signFeishu(body, secret, now)
		return w.URL, body, err
	}
	address, err := signDingTalk(w.URL, secret, now)
	return address, body, err
}

func signDingTalk(address, secret string, now time.Time) (string, error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", err
	}
	timestamp := strconv.FormatInt(now.UnixMilli(), 10)
	query := u.Query()
	query.Set("timestamp", timestamp)
	query.Set("sign", hmacBase64(secret, timestamp+"\n"+secret))
	u.RawQuery = query.Encode()
	return u.String(), nil
}

func signFeishu(body []byte, secret string, now time.Time) ([]byte, error) {
	var fields map[string]any
	if json.Unmarshal(body, &fields) != nil || fields == nil {
		return nil, rejectedError{errors.New("template_file must produce a JSON object; quote text with the json function")}
	}
	timestamp := strconv.FormatInt(now.Unix(), 10)
	fields["timestamp"] = timestamp
	fields["sign"] = hmacBase64(timestamp+"\n"+secret, "") // Feishu signs the empty message
	return json.Marshal(fields)
}

func hmacBase64(key, message string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(message))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// checkBotReply returns the error that a chat bot reports in the body of its reply. It also checks webhooks with a
// template of their own, because those may address such a bot too.
func checkBotReply(w *config.Webhook, reply []byte) error {
	isBot := slices.Contains([]string{"dingtalk", "wecom", "feishu"}, w.Format)
	if !isBot && w.Template == "" {
		return nil
	}
	var result struct {
		ErrCode    *int   `json:"errcode"`
		Code       *int   `json:"code"`
		LegacyCode *int   `json:"StatusCode"`
		Message    string `json:"msg"`
	}
	parseErr := json.Unmarshal(reply, &result)
	code := result.ErrCode
	if w.Format == "feishu" || strings.Contains(w.URL, "/open-apis/bot/") {
		code = cmp.Or(result.Code, result.LegacyCode)
	}
	if parseErr != nil || code == nil {
		if isBot {
			return fmt.Errorf("not a %s reply, check url: %q", w.Format, excerpt(reply))
		}
		return nil
	}
	err := fmt.Errorf("error %d: %s", *code, excerpt(reply))
	switch *code {
	case 0, http.StatusOK: // in-house gateways often echo the HTTP status
		return nil
	case dingTalkThrottled, dingTalkThrottledOld:
		return throttledError{err, dingTalkBlock}
	case weComThrottled, feishuThrottled:
		return throttledError{err, time.Minute}
	case feishuBadRequest:
		if strings.Contains(strings.ToLower(result.Message), "too many request") {
			return throttledError{err, time.Minute}
		}
	}
	return rejectedError{err}
}
