package ovid

// This file has a client's addresses and connections, and the meaning of a gateway's replies.

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"mime"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode"
)

// gateways is safe for concurrent use.
type gateways struct {
	urls      []string // each without a final slash
	current   atomic.Int64
	budget    retryBudget
	transport *http.Transport   // Unlike an http.Client, it follows no redirect.
	authorize func(http.Header) // A closure keeps the token out of what fmt prints.

	lifetime context.Context // ends with Client.Close
	end      context.CancelFunc
}

func newGateways(addresses []string, options ClientOptions) (*gateways, error) {
	if len(addresses) == 0 {
		return nil, errors.New("no address; expected at least one, such as http://127.0.0.1:8081")
	}
	token := strings.TrimSpace(options.Token)
	if token == "" && options.Token != "" || strings.IndexFunc(token, unicode.IsControl) >= 0 {
		return nil, errors.New("invalid token; expected one line of text")
	}
	g := &gateways{authorize: func(header http.Header) {
		if token != "" {
			header.Set("Authorization", "Bearer "+token)
		}
	}}
	for _, address := range addresses {
		base, err := baseURL(address)
		if err != nil {
			return nil, err
		}
		if options.TLS != nil && !strings.HasPrefix(base, "https:") {
			return nil, fmt.Errorf("the address %q would not use ClientOptions.TLS; expected https://",
				address)
		}
		if !contains(g.urls, base) {
			g.urls = append(g.urls, base)
		}
	}
	g.current.Store(randomBelow(int64(len(g.urls))))
	// A gateway closes a connection after 75 s without a request.
	g.transport = &http.Transport{DialContext: new(net.Dialer).DialContext,
		TLSClientConfig: options.TLS.Clone(), TLSHandshakeTimeout: silenceMax,
		DisableCompression: true, MaxIdleConnsPerHost: 256, IdleConnTimeout: time.Minute}
	if config := g.transport.TLSClientConfig; config != nil {
		config.NextProtos = nil // Gateways speak HTTP/1.1.
	}
	g.lifetime, g.end = context.WithCancel(context.Background())
	return g, nil
}

func baseURL(address string) (string, error) {
	if strings.ContainsAny(address, "@?#") { // Such an address may hold a secret, and is not quoted.
		return "", errors.New("an address cannot have a user, a query or a fragment; pass a token " +
			"in ClientOptions")
	}
	full := address
	if !strings.Contains(address, "://") {
		full = "http://" + address
	}
	u, err := url.Parse(full)
	if err == nil && (u.Port() != "" || full != address) {
		if port, _ := strconv.Atoi(u.Port()); port < 1 || port > 65535 {
			err = strconv.ErrRange
		}
	}
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
		strings.Contains(u.Hostname(), ":") && u.Host[0] != '[' || strings.Contains(u.Host, ",") {
		return "", fmt.Errorf("invalid address %q; expected http://host:port, https://host:port or "+
			"host:port", address)
	}
	return strings.TrimRight(u.String(), "/"), nil
}

// randomBelow does not use math/rand, which has the same seed in all programs before Go 1.20.
func randomBelow(bound int64) int64 {
	return must(rand.Int(rand.Reader, big.NewInt(bound))).Int64()
}

// leave moves later calls on from an address that has failed.
func (g *gateways) leave(index int) {
	g.current.CompareAndSwap(int64(index), int64((index+1)%len(g.urls)))
}

func (g *gateways) close() {
	g.end()
	g.transport.CloseIdleConnections()
}

// A problem is a reply other than a result. Its name is empty unless Ovid has written it.
type problem struct {
	status       int
	name, detail string
	retryAfter   time.Duration
}

// replyBytesMax also limits an event. A refusal of 1 MiB may take six times as much in JSON.
const replyBytesMax = 16 << 20

var errReplyTooLarge = errors.New("the reply exceeds 16 MiB")

func readReply(response *http.Response) (string, error) {
	text, err := io.ReadAll(io.LimitReader(response.Body, replyBytesMax+1))
	if len(text) > replyBytesMax {
		return "", errReplyTooLarge
	}
	return string(text), err
}

func mediaTypeOf(response *http.Response) string {
	media, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	return media
}

// retryAfterOf counts a date, which a proxy may send, as one second.
func retryAfterOf(response *http.Response) time.Duration {
	seconds, err := strconv.ParseUint(orDefault(response.Header.Get("Retry-After"), "0"), 10, 31)
	if errors.Is(err, strconv.ErrSyntax) {
		return time.Second
	}
	return time.Duration(seconds) * time.Second
}

// parseProblem takes the status from the text if it gets 0, as it does for an event.
func parseProblem(status int, text string) *problem {
	const prefix = "urn:ovid:problem:"
	var parsed struct {
		Type, Detail string
		Status       int
	}
	if json.Unmarshal([]byte(text), &parsed) != nil || !strings.HasPrefix(parsed.Type, prefix) {
		return &problem{status: status}
	}
	return &problem{status: orDefault(status, parsed.Status), name: parsed.Type[len(prefix):],
		detail: parsed.Detail}
}

func (p *problem) Error() string {
	text := p.detail
	if p.name == "" {
		text = fmt.Sprintf("the reply has the status %d, and is not from an Ovid gateway", p.status)
	} else if p.status == http.StatusUnauthorized {
		text = "the token is missing or wrong"
	} else if p.status == http.StatusRequestEntityTooLarge || p.status == http.StatusRequestURITooLong {
		text = "the arguments are too large: " + text
	}
	if p.status == http.StatusUnauthorized || p.status == http.StatusForbidden {
		return text + "; check the token in ClientOptions"
	}
	return text
}

// isTransient returns whether another attempt may succeed.
func (p *problem) isTransient() bool {
	if p.name == "not-yet" {
		return false // A gateway may be configured to give it the status 429.
	}
	return p.name == "not-executed" || p.leavesDoubt() || contains([]int{http.StatusRequestTimeout,
		http.StatusTooManyRequests, http.StatusServiceUnavailable}, p.status)
}

// leavesDoubt returns whether the request may have been executed.
func (p *problem) leavesDoubt() bool { return p.name == "" || p.status == http.StatusGatewayTimeout }

// suggestsWrongAddress returns whether another server has replied, and would reply so again.
func (p *problem) suggestsWrongAddress() bool {
	return p.name == "" && p.status >= 200 && p.status < 500 &&
		p.status != http.StatusRequestTimeout && p.status != http.StatusTooManyRequests
}
