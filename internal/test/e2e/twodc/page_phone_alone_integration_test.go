//go:build integration

package twodc

import (
	"fmt"

	"github.com/chromedp/chromedp"
)

const (
	phoneWidth, phoneHeight = 390, 844
	narrowPhoneWidth        = 360
)

// cutOff lists the elements that are wider than the screen or their box, and those whose text runs out of a table's cell.
const cutOff = `[...document.querySelectorAll('body, .wide, th, td')]
	.filter((e) => e.checkVisibility() && (e.scrollWidth > e.clientWidth + 1 || e.getBoundingClientRect().right > innerWidth + 1))
	.map((e) => e.closest('section')?.id + ': ' + e.innerText.slice(0, 60))`

// englishSentences lists the visible texts and tooltips that have three English words in a row, outside of quoted commands and output.
const englishSentences = `(() => {
	const texts = [...document.querySelectorAll('[title], svg title')].map((e) => e.getAttribute('title') ?? e.textContent);
	const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	while (walker.nextNode()) {
		const parent = walker.currentNode.parentElement;
		if (parent.checkVisibility() && !parent.matches('.quote, .advice')) texts.push(walker.currentNode.data);
	}
	return texts.filter((text) => /[a-z]{2,} [a-z]{2,} [a-z]{2,}/.test(text.replace(/"[^"]*"/g, '')));
})()`

// wantEveryScreen checks the page, with all its sections open, in both languages and at each width. It leaves an English desktop.
func (b *browser) wantEveryScreen(name string) {
	b.t.Helper()
	for _, lang := range []string{"zh", "en"} {
		b.open(lang, pictureWidth, "light")
		b.until("every section is open", `[...document.querySelectorAll('details')].every((d) => (d.open = true))`)
		if lang == "zh" {
			b.wantNone(name+": the Chinese page has English", englishSentences)
			b.until("the English original is there on request", `(() => {
				document.querySelector('#original').click();
				const isShown = document.querySelector('#why .detail').checkVisibility();
				document.querySelector('#original').click();
				return isShown;
			})()`)
		}
		for _, width := range []int64{narrowPhoneWidth, phoneWidth, 768, 1024, pictureWidth} {
			ask(b, "changing the width", chromedp.EmulateViewport(width, phoneHeight))
			b.wantNone(fmt.Sprintf("%s: something is cut off in %s at %d px", name, lang, width), cutOff)
		}
		b.until("only one service is open", `[...document.querySelectorAll('details')].every((d, i) => (d.open = i === 0) || true)`)
		for _, width := range []int64{narrowPhoneWidth, pictureWidth} {
			b.pictureOfWholePage(fmt.Sprintf("%s-%d-%s", name, width, lang), width)
		}
	}
}

func (b *browser) pictureOfWholePage(name string, width int64) {
	b.t.Helper()
	ask(b, "changing the width", chromedp.EmulateViewport(width, phoneHeight))
	height := ask(b, "measuring", chromedp.Evaluate[int64](`document.documentElement.scrollHeight`))
	ask(b, "showing the whole page", chromedp.EmulateViewport(width, height))
	b.picture(name)
}

// wantOutageOnAPhone expects the headline at the top of the first screen, and an alarm in its upper half.
func (b *browser) wantOutageOnAPhone() {
	b.t.Helper()
	for _, lang := range []string{"en", "zh"} {
		b.open(lang, phoneWidth, "light")
		ask(b, "becoming a phone", chromedp.EmulateViewport(phoneWidth, phoneHeight))
		b.until("the outage is shown", `document.body.classList.contains('total')`)
		b.picture("outage-390-light-" + lang)
		for selector, limit := range map[string]float64{"h1": phoneHeight / 4, "#alarms .badge": phoneHeight / 2} {
			bottom := ask(b, "measuring", chromedp.Evaluate[float64](`document.querySelector('`+selector+`').getBoundingClientRect().bottom`))
			if bottom > limit {
				b.t.Errorf("%s: %s ends at %.0f px, want at most %.0f", lang, selector, bottom, limit)
			}
		}
	}
}
