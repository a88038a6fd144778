// Keeps a page up to date: each server-sent event has the new content of <main>.
"use strict";
const address = document.currentScript.dataset.stream;
const main = document.querySelector("main"), notice = document.getElementById("notice");
const silence = "The node is not answering. This page shows its last known state, and will resume when the node is back.";
let source, timer, pressing;

// tell shows why the content is stale. An empty text means that it is current.
function tell(text) {
  notice.textContent = text;
  notice.hidden = !text;
  main.classList.toggle("old", !!text);
}

// retry opens a new stream after a delay, unless an event comes first.
function retry(seconds, text) {
  clearTimeout(timer);
  timer = setTimeout(() => { tell(text); connect(); }, 1000 * seconds);
}

// pause closes the stream for a moment.
function pause(text) {
  source.close();
  tell(text);
  retry(2, text);
}

// connect opens the stream. A hidden page has no stream.
function connect() {
  source?.close();
  clearTimeout(timer);
  if (document.hidden) return;
  source = new EventSource(address);
  retry(8, silence);
  source.onmessage = event => {
    const selecting = !getSelection().isCollapsed; // new content would clear the selection
    if (!selecting && !pressing) main.innerHTML = event.data;
    tell("");
    main.classList.toggle("old", selecting);
    retry(8, silence);
  };
  source.onerror = () => pause(source.readyState === EventSource.CLOSED ? "The node rejected this page. Reload it to see why." : silence);
  source.addEventListener("paused", event => pause(event.data));
  source.addEventListener("refused", () => { source.close(); clearTimeout(timer); main.replaceChildren(); location.reload(); });
}

// A click is lost if its link is replaced while the button is down.
for (const name of ["pointerdown", "pointerup", "pointermove", "pointercancel"]) addEventListener(name, e => pressing = e.buttons === 1);
document.addEventListener("visibilitychange", connect);
connect();
