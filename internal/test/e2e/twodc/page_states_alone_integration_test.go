//go:build integration

package twodc

import (
	"fmt"
	"os"
	"strings"

	"github.com/chromedp/chromedp"

	"rhid/internal/test/lab"
)

// The last service has a proxy of its own, so that it can fail alone.
const sharedProxyPort, lastProxyPort = 8080, 8081

// testPageStates takes the page from healthy through lost redundancy to the outage of one service.
func testPageStates(d *dc, count int) {
	config, last := d.pageConfig(count)
	sharedProxy := map[string]*lab.Proc{}
	lastProxy := map[string]*lab.Proc{}
	for _, h := range dcHosts() {
		sharedProxy[h.name] = d.startLocalProxy(h.name, sharedProxyPort)
		lastProxy[h.name] = d.startLocalProxy(h.name, lastProxyPort)
		d.Node(h.name).WriteFile(dcConfig, config)
	}
	defer sharedProxy["b2"].Kill()
	d.start("a1", "a2", "b1", "b2")
	b, leave := d.browse("b1")
	defer leave()
	d.waitActive("atm", "a1")
	b.open("en", 1440, "light")
	b.until("all is well", `document.title.startsWith('All services are up')`)
	b.pictureInBothLanguages(fmt.Sprint("healthy-", count))

	for _, node := range []string{"a1", "a2", "b1"} {
		sharedProxy[node].Kill()
		lastProxy[node].Kill()
	}
	b.until("no standby is left", fmt.Sprintf(`/^a1, a2, b1 cannot serve .*; %d services have no standby/.test(document.title)`, count))
	b.until("the header is amber", `getComputedStyle(document.querySelector('header')).backgroundColor === 'rgb(245, 179, 36)'`)
	b.pictureInBothLanguages(fmt.Sprint("amber-", count))

	lastProxy["b2"].Kill()
	b.until("one service is down", fmt.Sprintf(`document.title.startsWith('Outage: %s ')`, last))
	b.until("only its name is red", fmt.Sprintf(`[...document.querySelectorAll('#map a')]
		.filter((a) => getComputedStyle(a).color === getComputedStyle(document.querySelector('header')).backgroundColor)
		.map((a) => a.textContent).join() === %q`, last))
	b.until("it is listed first", fmt.Sprintf(`document.querySelector('#map a').textContent === %q`, last))
	b.pictureInBothLanguages(fmt.Sprint("outage-", count))

	ask(b, "searching by description", chromedp.Navigate(b.base+"/?find=取款"))
	b.until("atm is found", `[...document.querySelectorAll('#map a')].map((a) => a.textContent).join() === 'atm'`)
	b.judge()
}

// pageConfig returns a configuration with count services that check local proxies, and the last service's name.
func (d *dc) pageConfig(count int) (config, last string) {
	head, _, _ := strings.Cut(d.config(settings{}), "\nservices:")
	var text strings.Builder
	text.WriteString(strings.NewReplacer(
		"{name: a}, {name: b}", "{name: a, description: Beijing 北京}, {name: b, description: Shanghai 上海}",
		"    site: a\n", "    site: a\n    description: rack 4\n", "    site: b\n", "    site: b\n    description: rack 9\n",
	).Replace(head))
	fmt.Fprintf(&text, "\nweb: {listen: %q}\nstop: {drain_time: 1s}\nservices:\n", pageAt)
	shipped := dcServices()
	descriptions := []string{"Cash 自助取款", "Cards 刷卡收单", "Tellers 柜面", "Signatures 电子签名"}
	for i := range count {
		svc := shipped[i%len(shipped)]
		name := fmt.Sprintf("app-%03d", i+1)
		vip := fmt.Sprintf("10.255.0.%d/32", 50+i)
		description := ""
		port := sharedProxyPort
		if i < len(shipped) {
			name = svc.name
			vip = svc.vip
			description = descriptions[i]
		}
		if i == count-1 {
			last = name
			port = lastProxyPort
		}
		fmt.Fprintf(&text, `  - {name: %s, description: %q, vips: [%s], order: [%s], announcers: 1, failback: {delay: 1s},
     ports: [%[5]d], check: tcp, servers: {addresses: ["127.0.0.1:%[5]d"]}}
`, name, description, vip, strings.Join(svc.order, ", "), port)
	}
	return text.String(), last
}

func (d *dc) startLocalProxy(node string, port int) *lab.Proc {
	file := fmt.Sprintf("/run/haproxy-%d.cfg", port)
	d.Node(node).WriteFile(file, fmt.Sprintf(`global
  maxconn 1000
frontend health
  mode http
  timeout client 5s
  bind :%d
`, port))
	return d.Node(node).Start("haproxy", "haproxy", "-db", "-f", file)
}

// pictureInBothLanguages takes screenshots under RHID_FULL, and leaves the English page open.
func (b *browser) pictureInBothLanguages(name string) {
	b.t.Helper()
	if os.Getenv("RHID_FULL") == "" {
		return
	}
	for _, lang := range []string{"zh", "en"} {
		b.open(lang, 1440, "light")
		b.picture(name + "-" + lang)
	}
}
