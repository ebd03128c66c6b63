// Keeps the page as its node sees things. It fetches the page every second, and changes only what differs, so that the focus,
// the place on the page, and what is open, marked or read aloud stay as they are.
//
// It holds no stream open, because a browser has only six connections to a host for all its tabs.
(() => {
  const pause = 1000;
  const staleAfter = 5000;
  const parser = new DOMParser();
  let heard = Date.now();

  // The reader decides what is expanded, typed or ticked.
  const belongsToReader = (name, element) => name === 'open' || (element.nodeName === 'INPUT' && ['value', 'checked'].includes(name));

  function show(html) {
    const now = parser.parseFromString(html, 'text/html');
    const focused = document.activeElement;
    Idiomorph.morph(document.body, [...now.body.childNodes], {
      morphStyle: 'innerHTML',
      callbacks: { beforeAttributeUpdated: (name, element) => !belongsToReader(name, element) },
    });
    document.body.className = now.body.className;
    document.title = now.title;
    // Some browsers take the focus from a row that moves.
    if (focused !== document.activeElement && focused?.isConnected) focused.focus({ preventScroll: true });
    heard = Date.now();
  }

  // A page that is out of date must not look like a calm one. The next version undoes all of this.
  function markIfStale() {
    if (Date.now() - heard < staleAfter) return;
    const warning = document.getElementById('lost');
    if (!warning.hidden) return;
    warning.hidden = false;
    document.title = warning.dataset.title;
    document.querySelector('h1 span').textContent = warning.dataset.headline;
    document.body.className = 'banner grey stale';
  }

  // Each timer starts after a response. A hidden tab would run a chain of timers, such as an interval, only once a minute.
  async function refresh() {
    // The address is spelled out, because fetch refuses one that has the user's name and password.
    const page = await fetch(location.origin + location.pathname + location.search, { signal: AbortSignal.timeout(staleAfter) })
      .then((response) => response.ok && response.text())
      .catch(() => null);
    setTimeout(refresh, pause);
    if (page) show(page);
  }

  setTimeout(refresh, pause);
  setInterval(markIfStale, 500);
  document.addEventListener('visibilitychange', markIfStale);
})();
