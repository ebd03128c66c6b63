// Keeps the page as the host sees things: it takes over what differs in each version
// that the host sends, so that what is open, marked or read aloud stays as it is.
(() => {
  const parser = new DOMParser();
  let heard = Date.now();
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

  function listen() {
    source = new EventSource('live' + location.search);
    source.onmessage = (e) => show(e.data);
  }

  listen();
  setInterval(() => {
    if (Date.now() - heard > 5000) document.getElementById('lost').hidden = false;
  }, 1000);
  // A refused stream does not reconnect by itself. Poll until the node has room for it.
  setInterval(async () => {
    if (source.readyState !== EventSource.CLOSED) return;
    listen();
    const response = await fetch(location.origin + location.pathname + location.search).catch(() => null);
    if (response?.ok) show(await response.text());
  }, 3000);
})();
