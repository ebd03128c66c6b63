// Keeps the page as the host sees things: it takes over what differs in each version
// that the host sends, so that what is open, marked or read aloud stays as it is.
(() => {
  const staleAfter = 5000; // The host sends a version at least every 2 s.
  const parser = new DOMParser();
  let heard = Date.now();
  let listened;
  let source;

  function follow(old, now) {
    if (old.nodeName !== now.nodeName || old.id !== now.id) return old.replaceWith(now);
    if (old.nodeType !== Node.ELEMENT_NODE) {
      if (old.data !== now.data) old.data = now.data;
      return;
    }
    for (const { name } of [...old.attributes]) if (name !== 'open' && !now.hasAttribute(name)) old.removeAttribute(name);
    for (const { name, value } of now.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    const had = [...old.childNodes];
    [...now.childNodes].forEach((n, i) => (had[i] ? follow(had[i], n) : old.append(n)));
    had.slice(now.childNodes.length).forEach((n) => n.remove());
  }

  function show(html) {
    const now = parser.parseFromString(html, 'text/html');
    const expanded = [...document.querySelectorAll('details[open]')].map((d) => d.id);
    document.title = now.title;
    follow(document.body, now.body);
    for (const id of expanded) document.getElementById(id)?.setAttribute('open', ''); // rows move when problems come and go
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

  function listen() {
    source?.close();
    listened = Date.now();
    source = new EventSource('live' + location.search);
    source.onmessage = (e) => show(e.data);
  }

  listen();
  setInterval(markIfStale, 500);
  document.addEventListener('visibilitychange', markIfStale); // The timers of a hidden tab run only once a minute.
  // A refused stream does not reconnect by itself, and neither does one whose host has lost its power. Poll until a new one works.
  setInterval(async () => {
    const isSilent = Date.now() - Math.max(heard, listened) > staleAfter;
    if (source.readyState !== EventSource.CLOSED && !isSilent) return;
    listen();
    const page = await fetch(location.origin + location.pathname + location.search, { signal: AbortSignal.timeout(staleAfter) })
      .then((response) => response.ok && response.text())
      .catch(() => null);
    if (page) show(page);
  }, 3000);
})();
